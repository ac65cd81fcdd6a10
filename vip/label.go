package vip

import (
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"
	"strings"

	"github.com/cilium/ebpf"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// The gate's tc filters run first. Their names begin with filterPrefix.
const (
	filterPrefix   = "vipd_fence" // the gate's former name, kept so that vipd recognises its filters after an upgrade
	filterPriority = 1
	filterNameSize = 256 // CLS_BPF_NAME_LEN
)

// labelChain is a filter chain on lo that the kernel never runs. A tcx
// attachment has no room for a label, so the same program is also added to this
// chain as a filter, which carries the label.
const labelChain = 7600

// label is the content of a filter's name: the VIPs that it gates, and the
// instance. In the kernel it reads
//
//	vipd_fence 192.0.2.100,2001:db8::100 /run/vipd/vipd.sock
//
// A dead daemon leaves its filters behind, and VIPs may still be bound behind
// them. The label makes the kernel remember those VIPs for exactly as long as
// the filter exists, even if the configuration has changed since. They are
// unbound before the filter is replaced or removed.
type label struct {
	instance string
	addrs    []netip.Addr
}

func (l label) String() string {
	words := make([]string, 0, len(l.addrs))
	for _, addr := range l.addrs {
		words = append(words, addr.String())
	}
	return filterPrefix + " " + strings.Join(words, ",") + " " + l.instance
}

// readLabel parses a filter's name. The instance's path may contain spaces.
func readLabel(name string) (label, bool) {
	words := strings.SplitN(name, " ", 3)
	if len(words) != 3 || words[0] != filterPrefix {
		return label{}, false
	}
	l := label{instance: words[2]}
	for word := range strings.SplitSeq(words[1], ",") {
		addr, err := netip.ParseAddr(word)
		if err != nil {
			return label{}, false
		}
		l.addrs = append(l.addrs, addr)
	}
	return l, true
}

// labelOf returns a filter's label, or false if it is not a vipd filter.
func labelOf(filter netlink.Filter) (label, bool) {
	bpf, ok := filter.(*netlink.BpfFilter)
	if !ok || !bpf.DirectAction || bpf.Priority != filterPriority {
		return label{}, false
	}
	return readLabel(bpf.Name)
}

// isLabel reports whether a vipd's filter serves only as the label of a tcx program.
func isLabel(filter *netlink.BpfFilter) bool {
	return filter.Chain != nil && *filter.Chain == labelChain
}

// programOf returns the id of a filter's program.
func programOf(filter netlink.Filter) ebpf.ProgramID {
	return ebpf.ProgramID(filter.(*netlink.BpfFilter).Id) //nolint:gosec // the kernel's, an unsigned number
}

// ensureLabels ensures that lo has the labels of this gate's tcx programs.
func (g *Gate) ensureLabels() error {
	lo := &netlink.GenericLink{Index: loopback, Name: "lo"}
	if err := addClsact(lo); err != nil {
		return explainTC(fmt.Errorf("add the clsact queueing discipline to lo: %w", err))
	}
	filters, err := filtersOn(lo, ingress)
	if err != nil {
		return fmt.Errorf("list the filters of lo: %w", explainNetlink(err))
	}
	there := make(map[ebpf.ProgramID]int)
	for _, filter := range filters {
		if l, vipds := labelOf(filter); vipds && l.instance == g.cfg.Instance {
			there[programOf(filter)]++
		}
	}
	for _, p := range g.pairs {
		for _, d := range []direction{ingress, egress} {
			if all := labels(g.cfg); there[p.ids[d]] != len(all) {
				if err := attachLabels(p.programs[d], all); err != nil {
					return explainTC(fmt.Errorf("label the %s program: %w", d, err))
				}
			}
		}
	}
	return nil
}

func attachLabels(program *ebpf.Program, all []label) error {
	for _, l := range all {
		chain := uint32(labelChain)
		if err := netlink.FilterAdd(&netlink.BpfFilter{
			LinkIndex: loopback, Parent: parentOf(ingress), Priority: filterPriority, Protocol: unix.ETH_P_ALL, Chain: &chain,
			Fd: program.FD(), Name: l.String(), DirectAction: true,
		}); err != nil {
			return err
		}
	}
	return nil
}

// labels returns the labels for the filters of cfg. A name has room for at
// least eight IPv4 or three IPv6 addresses. With more, the same program is
// attached once per name.
func labels(cfg Config) []label {
	all := []label{{instance: cfg.Instance}}
	for _, addr := range addresses(cfg) {
		last := &all[len(all)-1]
		longer := label{cfg.Instance, append(slices.Clone(last.addrs), addr)}
		if len(last.addrs) == 0 || len(longer.String()) < filterNameSize {
			*last = longer
		} else {
			all = append(all, label{cfg.Instance, []netip.Addr{addr}})
		}
	}
	return all
}

// handle returns the tc handle of the filter with an instance's part-th label.
// Two instances' paths collide with a probability of one in a billion; each
// then finds its filters replaced and does not hold.
func handle(instance string, part int) uint32 {
	sum := fnv.New32a()
	_, _ = sum.Write([]byte(instance)) // never fails

	return 1<<30 | sum.Sum32()>>2 + uint32(part) //nolint:gosec // there are not that many
}
