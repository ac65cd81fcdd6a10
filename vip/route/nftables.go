package route

import (
	"fmt"
	"slices"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// RemoveKeepalivedTable removes the nftables table of a killed keepalived, which drops packets for the VIPs under
// no_accept and vrrp_strict. A table of that name without one of keepalived's sets is the operator's, and stays.
func RemoveKeepalivedTable(name string) (removed bool, _ error) {
	for _, family := range []uint8{unix.NFPROTO_IPV4, unix.NFPROTO_IPV6} {
		if !hasKeepalivedSet(family, name) {
			continue
		}
		if err := deleteTable(family, name); err != nil {
			return removed, fmt.Errorf("delete the nftables table %s: %w", name, err)
		}
		removed = true
	}
	return removed, nil
}

func nftablesRequest(message, flags int, family uint8, table string) *nl.NetlinkRequest {
	r := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_NFTABLES<<8|message, flags)
	r.AddData(&nl.Nfgenmsg{NfgenFamily: family})
	r.AddData(nl.NewRtAttr(unix.NFTA_TABLE_NAME, nl.ZeroTerminated(table))) // NFTA_SET_TABLE has the same number
	return r
}

func hasKeepalivedSet(family uint8, table string) bool {
	request := nftablesRequest(unix.NFT_MSG_GETSET, unix.NLM_F_DUMP, family, table)
	sets, _ := request.Execute(unix.NETLINK_NETFILTER, 0) // fails without that table, or without nftables
	return slices.ContainsFunc(sets, func(set []byte) bool {
		name := unix.ByteSliceToString(netstate.Attribute(set[nl.SizeofNfgenmsg:], unix.NFTA_SET_NAME))
		return name == "vips" || name == "vmac_map" || name == "vmac_set"
	})
}

// deleteTable sends a batch, since nftables accepts changes only in one.
func deleteTable(family uint8, table string) error {
	socket, err := netstate.Open(unix.NETLINK_NETFILTER)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	bracket := func(message int) *nl.NetlinkRequest {
		r := nl.NewNetlinkRequest(message, 0)
		r.AddRawData([]byte{unix.AF_UNSPEC, unix.NFNETLINK_V0, 0, unix.NFNL_SUBSYS_NFTABLES})
		return r
	}
	deletion := nftablesRequest(unix.NFT_MSG_DELTABLE, unix.NLM_F_ACK, family, table)
	var batch []byte
	for _, r := range []*nl.NetlinkRequest{bracket(unix.NFNL_MSG_BATCH_BEGIN), deletion, bracket(unix.NFNL_MSG_BATCH_END)} {
		r.Seq = 0 // the first answer counts, whether it is about the deletion or the whole batch
		batch = append(batch, r.Serialize()...)
	}
	answers := make([]error, 1)
	if err := netstate.Send(socket, batch, answers); err != nil {
		return err
	}
	return answers[0]
}
