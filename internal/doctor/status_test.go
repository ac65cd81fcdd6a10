//go:build integration

package doctor

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hostfacts"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// counterpart says how the status knows of what doctor finds, or why it need not. Exactly one field is set.
type counterpart struct {
	// code is the daemon's diagnostic. TestEveryCodeIsRaisedByATest makes sure that a test raises it.
	code diag.Code
	// sees asks the code that the daemon shares with doctor about the ill host.
	sees func(*Host) bool
	// harmless is why the finding does not break the next failover.
	harmless string
}

func groupsOf(h *Host) []hostfacts.Group { return []hostfacts.Group{{VIP: h.cfg.VIP}} }

// finds returns a [counterpart.sees] for a finding of the daemon's self-check.
func finds(code diag.Code) func(*Host) bool {
	return func(h *Host) bool {
		s := hostfacts.Surroundings{Groups: groupsOf(h), Members: h.members(), Failed: []string{"nginx.service"}}
		return slices.ContainsFunc(h.facts().Findings(s), func(p hostreport.Problem) bool { return p.Code == code })
	}
}

// counterparts has an entry for each of the [illnesses], and for each row of the inspections by its effect.
func counterparts() map[string]counterpart {
	const gated = "the gate blocks a VIP on a standby, whoever has added it"
	dropsRouted := func(h *Host) bool { return h.facts().SourceChecks(groupsOf(h))[""] == hostreport.Yes }
	return map[string]counterpart{
		"daemon: does not run":                                  {code: diag.CodeMemberUnreachable},
		"daemon: warns":                                         {code: diag.Other},
		"configuration: a script can't be started":              {code: diag.CodeMemberUnhealthy},
		"kernel: another program has bound the address":         {harmless: gated},
		"kernel: the interface is down":                         {code: diag.CodeMemberUnhealthy},
		"IPVS: a member is a real server":                       {sees: finds(diag.CodeMemberIsRealServer)},
		"ports: nobody listens":                                 {code: diag.CodePeerLinkBlocked},
		"large packets: a switch drops them":                    {code: diag.CodeLargePacketsLost},
		"firewall: the port of vipd is closed":                  {code: diag.CodePeerLinkBlocked},
		"firewall: the port of the relay is closed":             {code: diag.CodeFailoverUnverified},
		"other programs: netplan gives the address to the host": {harmless: gated},
		"other programs: keepalived":                            {code: diag.CodeKeepalivedRuns},
		"other programs: the agent of Google Cloud":             {harmless: "it misleads only programs on a standby"},
		"services: one needs the address at boot":               {sees: finds(diag.CodeServiceNeedsVIP)},
		"services: a unit cannot run":                           {code: diag.CodeMemberUnhealthy},
		"witness: the store refuses this host":                  {code: diag.CodeFailoverNoStandby},
		"witness: the store is slow":                            {harmless: "it only lengthens a failover"},
		"networks on lo: the peers are among them":              {code: diag.CodeMemberUnreachable},
		"networks on lo: the clients are among them":            {sees: finds(diag.CodeClientsOnLoopback)},
		"source check: clients behind a router":                 {sees: dropsRouted},
		"ARP: a load balancer in the same network":              {harmless: "clients that bypass it are served"},
		"probe: nobody asks":                                    {code: diag.CodeFailoverUnverified},
		"monitoring: another program has the port":              {harmless: "a failover does not use that port"},
		"disk: doubles the time of a failover":                  {code: diag.CodeDiskSlow},
		"clock: no time service":                                {harmless: "leases do not depend on the time of day"},
		"fencing: the device refuses the password":              {code: diag.CodeFenceUnavailable},
		"heartbeats: the way is interrupted":                    {harmless: "it causes failovers, and prevents none"},

		"two hosts may vote as one member":                     {harmless: "it matters only once the host is cloned"},
		"the holder may lose its peers, and with them the VIP": {code: diag.CodeFailoverUnverified},
		"a switchover or a reboot may not be clean":            {code: diag.UnitStopUnawaited},
		"problems on this host raise no specific alert":        {harmless: "a failover does not use that port"},
		storeEffect: {code: diag.CodeFailoverNoStandby},
		"the script was written for keepalived, and no longer does what it is meant to": {
			harmless: "it is a guess from the script's text; a script that fails makes the host unhealthy",
		},
		"a failover may not be safe, or may not happen":        {code: diag.CodeCheckTargetsVIP},
		"systemd may kill vipd before the service has stopped": {harmless: "a failover then replaces the switchover"},
		"clients may be sent to a host that does not hold":     {harmless: "only while vipd is stopped there"},
		"a slow start or stop would end in a reset":            {harmless: "the reset lets the failover go on"},
	}
}

// Each check has an illness, or TestEachCheckFindsWhatWouldGoWrongAndNothingElse fails. So a new check cannot be added
// without saying here how the status knows.
func TestStatusKnowsWhateverDoctorFindsThatWouldBreakAFailover(t *testing.T) {
	tier.CI(t)
	all := illnesses()
	known := counterparts()
	names := slices.Collect(maps.Keys(all))
	for _, i := range inspections() {
		names = append(names, i.Effect)
	}
	onlyOfCommands := testkit.Read(t, "../diag/inspection.go")
	for _, name := range names {
		switch c := known[name]; {
		case c.sees != nil:
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				h := wellHost(t)
				repair := all[name](t, h)
				if !c.sees(h) {
					t.Error("the daemon does not see it")
				}
				repair()
				if c.sees(h) {
					t.Error("the daemon still sees it after the repair")
				}
			})
		case c.code == "" && c.harmless == "":
			t.Errorf("%q: make the status report it, or say in counterparts why it breaks no failover", name)
		case c.code != "" && strings.Contains(onlyOfCommands, `"`+string(c.code)+`"`):
			t.Errorf("%q: no status has the code %s", name, c.code)
		}
	}
	for name := range known {
		if !slices.Contains(names, name) {
			t.Errorf("doctor does not find %q", name)
		}
	}
}

func TestStatusDoubtsAWidePrefixOnlyIfItCoversAPeerBehindARouter(t *testing.T) {
	h := wellHost(t)
	h.cfg.VIP.Addresses[0].Prefix = netip.MustParsePrefix("10.11.12.20/16")
	for peer, want := range map[string]bool{"10.11.12.5:7600": false, "10.11.13.5:7600": true, "10.12.0.5:7600": false} {
		h.status.Cluster.Members[1].Address = peer
		if got := finds(diag.CodeFailoverUnverified)(h); got != want {
			t.Errorf("with a peer at %s: %t", peer, got)
		}
	}
}
