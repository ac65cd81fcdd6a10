package route

import (
	"errors"
	"fmt"
	"slices"
	"syscall"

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
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_NETFILTER)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	bracket := func(message int) []byte {
		r := nl.NewNetlinkRequest(message, 0)
		r.AddRawData([]byte{unix.AF_UNSPEC, unix.NFNETLINK_V0, 0, unix.NFNL_SUBSYS_NFTABLES})
		return r.Serialize()
	}
	deletion := nftablesRequest(unix.NFT_MSG_DELTABLE, unix.NLM_F_ACK, family, table).Serialize()
	batch := slices.Concat(bracket(unix.NFNL_MSG_BATCH_BEGIN), deletion, bracket(unix.NFNL_MSG_BATCH_END))
	if err := unix.Sendto(socket, batch, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return err
	}
	reply := make([]byte, unix.Getpagesize())
	n, _, err := unix.Recvfrom(socket, reply, unix.MSG_DONTWAIT) // the kernel has answered within the call above
	if err != nil {
		return err
	}
	if n < unix.SizeofNlMsghdr+4 {
		return errors.New("the kernel's reply is too short")
	}
	if code := -nl.NativeEndian().Uint32(reply[unix.SizeofNlMsghdr:]); code != 0 {
		return syscall.Errno(code)
	}
	return nil
}
