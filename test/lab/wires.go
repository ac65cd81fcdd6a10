package lab

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// wires is the switch: a bridge in its own namespace, with a port for each host, named like the
// host. Faults are rules of the bridge. So a host can't notice a fault by itself: its links stay
// up, and its filters stay unchanged.
type wires struct {
	ns *namespace

	mu     sync.Mutex
	ports  []string       // of the hosts whose traffic can be cut; not of client and balancer
	index  map[string]int // of the ports' links; unchanged after a reboot
	faults map[string]fault
	loss   int // percent of the IP packets between these hosts
	pieces []*piece
	relay  *relay // carries delayed packets; nil while no packets are delayed
}

// fault is what is wrong at the port of one host.
type fault struct {
	down   bool // no frame passes
	cutIn  bool // no IP packet of another host arrives
	cutOut bool // no IP packet for another host leaves
	split  bool // no frame passes to or from another host
}

func newWires(name string) (*wires, error) {
	ns, err := newNamespace(name)
	if err != nil {
		return nil, err
	}
	return &wires{ns: ns, index: map[string]int{}, faults: map[string]fault{}},
		runWith("link add br0 type bridge\nlink set br0 up\nlink set lo up\n", "ip", "-n", name, "-batch", "-")
}

// plug connects eth0 in the namespace to the port.
func (w *wires) plug(port, namespace, mac string) error {
	return runWith(fmt.Sprintf("link add %[1]s index %[4]d type veth peer name eth0 address %[3]s netns %[2]s\n"+
		"link set %[1]s master br0 up\n", port, namespace, mac, w.indexOf(port)), "ip", "-n", w.ns.name, "-batch", "-")
}

func (w *wires) indexOf(port string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.index[port] == 0 {
		w.index[port] = 100 + len(w.index)
	}
	return w.index[port]
}

// unplug removes the port, and eth0 at the other end.
func (w *wires) unplug(port string) error { return run("ip", "-n", w.ns.name, "link", "del", port) }

// among adds the port to those that faults between hosts can affect.
func (w *wires) among(port string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !slices.Contains(w.ports, port) {
		w.ports = append(w.ports, port)
	}
}

// change changes the fault at a port. When change returns, the new rules are in force.
func (w *wires) change(port string, edit func(*fault)) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	f := w.faults[port]
	edit(&f)
	w.faults[port] = f
	return w.apply()
}

// lose sets the loss between hosts.
func (w *wires) lose(percent int) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.loss = percent
	return w.apply()
}

// apply puts the rules in force. The caller has w.mu.
func (w *wires) apply() error {
	err := runWith(rules(w.ports, w.faults, w.loss, w.pieces), "ip", "netns", "exec", w.ns.name, "nft", "-f", "-")
	if err != nil {
		return fmt.Errorf("break or repair the network: %w", err)
	}
	return nil
}

// rules returns the faults as an nft script that replaces the earlier rules in one transaction.
// Unless hosts are split, only IP is cut between them, not ARP: in a cloud the fabric answers ARP,
// even for hosts that can't be reached.
func rules(ports []string, faults map[string]fault, loss int, pieces []*piece) string {
	var b strings.Builder
	b.WriteString("table bridge lab\ndelete table bridge lab\ntable bridge lab {\nchain forward {\n" +
		"type filter hook forward priority -300; policy accept;\n")
	drop := func(wanted bool, format string, args ...any) {
		if wanted {
			fmt.Fprintf(&b, format+" drop\n", args...)
		}
	}
	all := quoted(ports)
	for _, port := range ports {
		f := faults[port]
		drop(f.down, "iifname %q", port)
		drop(f.down, "oifname %q", port)
		drop(f.split, "iifname %q oifname { %s }", port, all)
		drop(f.split, "oifname %q iifname { %s }", port, all)
		drop(f.cutOut, "ether type { ip, ip6 } iifname %q oifname { %s }", port, all)
		drop(f.cutIn, "ether type { ip, ip6 } oifname %q iifname { %s }", port, all)
	}
	drop(loss > 0, "ether type { ip, ip6 } iifname { %[1]s } oifname { %[1]s } numgen random mod 100 <= %[2]d", all, loss-1)
	for _, p := range pieces {
		percent := p.how.Loss
		if p.how.relayed() {
			percent = 100 // the relay carries what the switch drops
		}
		for _, on := range p.on {
			drop(percent > 0, "ether type { ip, ip6 } iifname %q oifname %q numgen random mod 100 <= %d", on.from, on.to, percent-1)
		}
	}
	b.WriteString("}\n}\n")
	return b.String()
}

// quoted returns the ports as a list for nft.
func quoted(ports []string) string {
	var list []string
	for _, port := range ports {
		list = append(list, fmt.Sprintf("%q", port))
	}
	return strings.Join(list, ", ")
}
