package control

import "slices"

// RouteState is a route or a policy rule of the group on this host.
type RouteState struct {
	Text      string `json:"text"` // in the syntax of the configuration
	Installed bool   `json:"installed"`
	Error     string `json:"error"` // why the last attempt to add it failed
}

func (r RouteState) String() string {
	switch {
	case r.Installed:
		return r.Text + ": installed"
	case r.Error != "":
		return "FAILED to " + r.Error
	}
	return r.Text + ": not installed"
}

func (m Member) reportsAddresses() bool { return len(m.Addresses) > 0 || m.NoAddress }

// NoAddress reports whether the group is configured without an address, on this host or another member.
func (s Status) NoAddress() bool {
	return s.VIP.NoAddress || slices.ContainsFunc(s.Cluster.Members, func(m Member) bool { return m.NoAddress })
}
