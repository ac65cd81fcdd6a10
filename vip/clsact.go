package vip

import (
	"errors"
	"fmt"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/netstate"
)

// addClsact adds the clsact qdisc, which has an ingress and an egress hook,
// unless the interface already has it.
//
// The older ingress qdisc occupies the same slot and has no egress hook. One
// without filters has no effect and is replaced. One with filters must be
// converted by the operator, because the kernel cannot move filters to another
// qdisc.
func addClsact(link netlink.Link) error {
	clsact := &netlink.Clsact{
		LinkIndex: link.Attrs().Index, Handle: netlink.MakeHandle(0xffff, 0), Parent: netlink.HANDLE_CLSACT,
	}
	if err := netlink.QdiscAdd(clsact); !errors.Is(err, unix.EEXIST) {
		return err
	}
	if unused, err := replaceableIngress(link); !unused {
		return err
	}
	removed := removeIngress(link) // fails if another group has just done the same
	if err := netlink.QdiscAdd(clsact); !errors.Is(err, unix.EEXIST) {
		return err
	}
	if left, err := replaceableIngress(link); !left {
		return err
	}
	return errors.Join(errors.New("the ingress qdisc can't be replaced"), removed)
}

// removeIngress deletes the ingress qdisc. The request names the kind, so the kernel refuses if a
// clsact, with the gate of another group, has taken its place. netlink.QdiscDel omits the kind.
func removeIngress(link netlink.Link) error {
	request := nl.NewNetlinkRequest(unix.RTM_DELQDISC, unix.NLM_F_ACK)
	request.AddData(&nl.TcMsg{Ifindex: int32(link.Attrs().Index), Parent: netlink.HANDLE_INGRESS}) //nolint:gosec // an interface index
	request.AddData(nl.NewRtAttr(nl.TCA_KIND, nl.ZeroTerminated("ingress")))
	_, err := request.Execute(unix.NETLINK_ROUTE, 0)
	return err
}

// replaceableIngress reports whether an interface has an unused ingress qdisc. One that is in use is
// an error.
func replaceableIngress(link netlink.Link) (bool, error) {
	found, shared, err := netstate.IngressQdisc(link.Attrs().Index)
	if err != nil || !found {
		return false, err
	}
	used, err := hasFilters(link)
	if err != nil {
		return false, err
	}
	if !used && !shared {
		return true, nil
	}
	name := link.Attrs().Name
	return false, hint.Add(errors.New("the interface has an ingress qdisc with filters, and vipd needs a clsact qdisc in its place"),
		fmt.Sprintf("change what sets these filters up to use clsact, with `ingress` for `parent ffff:` and a priority above %d;"+
			" to convert now, which deletes them: tc qdisc del dev %[2]s ingress; tc qdisc replace dev %[2]s clsact", relayPriority, name))
}

// hasFilters reports whether the ingress hook of an interface has a filter of any kind.
// netlink.FilterList would skip the kinds that it can't parse.
func hasFilters(link netlink.Link) (bool, error) {
	request := nl.NewNetlinkRequest(unix.RTM_GETTFILTER, unix.NLM_F_DUMP)
	request.AddData(&nl.TcMsg{Ifindex: int32(link.Attrs().Index), Parent: parentOf(ingress)}) //nolint:gosec // an interface index
	key := func(message []byte) string { return string(message) }
	messages, err := netstate.Complete(key, func() ([][]byte, error) { return request.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWTFILTER) })
	return len(messages) > 0, err
}
