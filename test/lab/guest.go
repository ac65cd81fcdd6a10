package lab

import "net/netip"

// Guest connects another machine to the switch, with this name and fixed address (/24, not used by
// another machine). A guest is not a host: the prober does not ask it, and faults between hosts do
// not affect it. A guest lives as long as the lab.
func (l *Lab) Guest(name string, address netip.Addr) (*Host, error) {
	g := &Host{Name: name, Address: address, lab: l}
	if err := g.prepare(); err != nil {
		return nil, err
	}
	return g, g.powerOn()
}
