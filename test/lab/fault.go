package lab

// Direction says which traffic between a host and its peers is cut, as seen from the host.
type Direction int

// The directions.
const (
	Both Direction = iota // the host and its peers do not hear each other
	In                    // the host hears no peer, the peers hear the host
	Out                   // no peer hears the host, the host hears its peers
)

func (d Direction) String() string { return [...]string{"both ways", "in", "out"}[d] }

// Crash drops every frame to and from the host, ARP included. For other machines that looks like a
// host without power. The programs on the host go on and do not notice.
func (h *Host) Crash() error {
	return h.lab.wires.change(h.Name, func(f *fault) { f.down = true })
}

// CutPeers drops IP packets between the host and all other hosts. The client and the balancer still
// reach the host.
func (h *Host) CutPeers(d Direction) error {
	return h.lab.wires.change(h.Name, func(f *fault) { f.cutIn, f.cutOut = d != Out, d != In })
}

// Split is CutPeers in both directions for all frames, so that the hosts cannot probe each other with ARP.
func (h *Host) Split() error {
	return h.lab.wires.change(h.Name, func(f *fault) { f.split = true })
}

// Heal ends Crash, CutPeers and Split at this host.
func (h *Host) Heal() error {
	return h.lab.wires.change(h.Name, func(f *fault) { *f = fault{} })
}

// Loss drops a share of all IP packets between hosts at random, 0 … 100 percent; 0 ends the loss.
func (l *Lab) Loss(percent int) error { return l.wires.lose(percent) }
