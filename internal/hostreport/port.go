package hostreport

import "net/netip"

// PortTest is a host's part in the test of one port of a group's service. Each host knocks at the others, the standbys knock
// at the VIP, and the holder draws the conclusion about the VIP, since only it sees the clients.
type PortTest struct {
	// Port is that of the service, as the holder has last named it. It is 0 if none is known, and the hosts then ping.
	Port uint16 `json:"port,omitempty"`
	// IsGuess says that the port may not be the service's. Only clients that fail there are reported.
	IsGuess bool `json:"guess,omitempty"`
	// Address is this host's own on the clients' network, where the others knock. If it is zero, they use the node IP.
	Address netip.Addr `json:"address,omitzero"`
	// Hosts has the results at the other hosts' own addresses, by member ID.
	Hosts map[string]PortState `json:"hosts,omitempty"`

	// Holder is the ID of the member that the fields below are about.
	Holder string `json:"holder,omitempty"`
	// AtVIP is a standby's result at the VIP.
	AtVIP PortState `json:"at_vip,omitempty"`
	// VIP is where the holder asks the standbys to knock. It is zero until the service listens there.
	VIP netip.Addr `json:"vip,omitzero"`
	// Verdict is the holder's while no standby gets through at the VIP; else empty.
	Verdict PortVerdict `json:"verdict,omitempty"`
}

// PortState is the result of the knocks at one address. It is empty while there is none, or a miss is unconfirmed.
type PortState string

// The states.
const (
	PortOpen   PortState = "open"
	PortClosed PortState = "closed"
	// PortPrivate is closed on all hosts, as by a firewall that admits only clients. It is tried too rarely for a
	// comparison with another host.
	PortPrivate PortState = "private"
)

// PortVerdict says what it means that no standby gets through at the VIP.
type PortVerdict string

// The verdicts.
const (
	Unreachable    PortVerdict = "unreachable"     // clients are not served
	ClientsConnect PortVerdict = "clients_connect" // the firewall singles out the standbys
	ServerFull     PortVerdict = "full"            // the server's queue has had no room
	Untested       PortVerdict = "untested"        // nothing shows that clients fare like the standbys
)

// PortResults returns the host's results for each port, those of the main one first.
func (p Part) PortResults() []PortTest {
	if p.PortTest == nil {
		return nil
	}
	return append([]PortTest{*p.PortTest}, p.MorePorts...)
}

// SetPortResults is the inverse of [Part.PortResults].
func (p *Part) SetPortResults(all []PortTest) {
	if len(all) > 0 {
		p.PortTest = &all[0]
		p.MorePorts = all[1:]
	}
}

// ResultAt returns the host's results for a port. If it has none, it returns those of another port, which still have the
// host's address.
func ResultAt(all []PortTest, port uint16) (found PortTest) {
	for _, found = range all {
		if found.Port == port {
			break
		}
	}
	return found
}

// PortTests are the results of the running hosts for one port, by member ID.
type PortTests map[string]PortTest

// AtHost returns the state of a port at a member's own address, if all hosts with a result agree on it.
func (all PortTests) AtHost(id string, port uint16) PortState {
	return all.agreed(port, func(t PortTest) PortState { return t.Hosts[id] })
}

// AtVIP returns the state of a port at the VIP of a holder, if all standbys with a result agree on it.
func (all PortTests) AtVIP(holder string, port uint16) PortState {
	return all.agreed(port, func(t PortTest) PortState { return t.atVIPOf(holder) })
}

// AnswersAtVIP reports whether any standby gets through at the VIP of a holder.
func (all PortTests) AnswersAtVIP(holder string, port uint16) bool {
	for _, t := range all {
		if t.Port == port && t.atVIPOf(holder) == PortOpen {
			return true
		}
	}
	return false
}

func (t PortTest) atVIPOf(holder string) PortState {
	if t.Holder != holder {
		return ""
	}
	return t.AtVIP
}

func (all PortTests) agreed(port uint16, result func(PortTest) PortState) (agreed PortState) {
	for _, t := range all {
		state := result(t)
		switch {
		case t.Port != port, state == "":
		case agreed == "":
			agreed = state
		case agreed != state:
			return ""
		}
	}
	return agreed
}
