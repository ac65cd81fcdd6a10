package lab

import (
	"slices"
	"time"
)

// Impairment is what happens to IP packets on the way from one host to another.
type Impairment struct {
	Loss   int           // percent of packets dropped at random; 100 is a cut
	Delay  time.Duration // added to the time of each packet
	Jitter time.Duration // up to this much more, at random; packets overtake one another
	Rate   int           // bytes per second, 0: no limit; a packet that would wait longer than a second is dropped
}

// relayed reports whether the impairment needs the relay, because it does more than drop packets.
func (i Impairment) relayed() bool { return i.Delay > 0 || i.Jitter > 0 || i.Rate > 0 }

// Path is the way from one host to another, in this direction.
type Path struct{ From, To *Host }

// Paths returns all paths from a host of the first list to a host of the second.
func Paths(from, to []*Host) []Path {
	var paths []Path
	for _, f := range from {
		for _, t := range to {
			if f != t {
				paths = append(paths, Path{From: f, To: t})
			}
		}
	}
	return paths
}

// piece is an impairment in force. Several pieces on one path add up.
type piece struct {
	on  []path
	how Impairment
}

// path is a Path with the names of the ports.
type path struct{ from, to string }

// Impair makes the paths between hosts worse until repair is called. Impairments add up, also with
// Crash, CutPeers and Loss, and each ends separately. Packets of the client and the balancer are
// not affected.
func (l *Lab) Impair(paths []Path, how Impairment) (repair func() error, err error) {
	p := &piece{how: how}
	for _, w := range paths {
		p.on = append(p.on, path{w.From.Name, w.To.Name})
	}
	if err := l.wires.add(p, l.macs()); err != nil {
		return nil, err
	}
	return func() error { return l.wires.remove(p) }, nil
}

// macs returns the port for each MAC address.
func (l *Lab) macs() map[[6]byte]string {
	ports := map[[6]byte]string{}
	for _, h := range l.Hosts {
		ports[h.MAC()] = h.Name
	}
	return ports
}

func (w *wires) add(p *piece, macs map[[6]byte]string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.how.relayed() && w.relay == nil {
		var err error
		if w.relay, err = startRelay(w, macs); err != nil {
			return err
		}
	}
	w.pieces = append(w.pieces, p)
	return w.apply()
}

func (w *wires) remove(p *piece) error {
	w.mu.Lock()
	w.pieces = slices.DeleteFunc(w.pieces, func(other *piece) bool { return other == p })
	err := w.apply()
	idle := w.relay
	if idle != nil && slices.ContainsFunc(w.pieces, func(p *piece) bool { return p.how.relayed() }) {
		idle = nil
	}
	if idle != nil {
		w.relay = nil
	}
	w.mu.Unlock()
	if idle != nil {
		idle.stop()
	}
	return err
}

// total adds up the impairments on a path. passes is the chance of a packet to get through (0 … 1):
// the product of the chances of all impairments. If no impairment on the path needs the relay,
// relayed is false.
func (w *wires) total(on path) (how Impairment, passes float64, relayed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	from, to := w.faults[on.from], w.faults[on.to]
	if from.down || from.cutOut || to.down || to.cutIn {
		return how, 0, false
	}
	passes = 1 - float64(w.loss)/100
	for _, p := range w.pieces {
		if !slices.Contains(p.on, on) {
			continue
		}
		relayed = relayed || p.how.relayed()
		passes *= 1 - float64(p.how.Loss)/100
		how.Delay += p.how.Delay
		how.Jitter += p.how.Jitter
		if p.how.Rate > 0 && (how.Rate == 0 || p.how.Rate < how.Rate) {
			how.Rate = p.how.Rate
		}
	}
	return how, passes, relayed
}
