package vip

import (
	"slices"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/netstate"
)

// batchSize is the number of requests per system call. Their responses fit into a
// socket's receive buffer (net.core.rmem_default).
const batchSize = 100

// transact sends rtnetlink requests in batches. It returns each request's
// result, nil for success, or an error if there are no results. Package netlink
// would need four system calls per request.
func transact(requests []*nl.NetlinkRequest) (answers []error, err error) {
	return pack(requests).send()
}

// batch holds serialized rtnetlink requests that can be sent repeatedly.
type batch struct {
	messages [][]byte // one per system call, with up to batchSize requests each
	requests int
}

func pack(requests []*nl.NetlinkRequest) batch {
	b := batch{requests: len(requests)}
	for some := range slices.Chunk(requests, batchSize) {
		var message []byte
		for i, r := range some {
			r.Seq = uint32(len(b.messages)*batchSize + i) //nolint:gosec // there are not that many
			if i < len(some)-1 {
				r.Flags &^= unix.NLM_F_ACK // the kernel responds in order, and always reports failures
			}
			message = append(message, r.Serialize()...)
		}
		b.messages = append(b.messages, message)
	}
	return b
}

// send is like transact for a packed batch. It blocks while the kernel holds
// the RTNL lock.
func (b batch) send() (answers []error, err error) { return b.sendTo(unix.NETLINK_ROUTE) }

// sendTo is send for any netlink protocol.
func (b batch) sendTo(protocol int) (answers []error, err error) {
	if b.requests == 0 {
		return nil, nil
	}
	socket, err := netstate.Open(protocol)
	if err != nil {
		return nil, err
	}
	defer unix.Close(socket)
	answers = make([]error, b.requests)
	for i, message := range b.messages {
		if err := netstate.Send(socket, message, answers[:min((i+1)*batchSize, b.requests)]); err != nil {
			return nil, err
		}
	}
	return answers, nil
}

// addressRequest returns the request that adds (RTM_NEWADDR) or deletes
// (RTM_DELADDR) an address.
func addressRequest(kind, flags int, addr netlink.Addr) *nl.NetlinkRequest {
	prefix := prefixOf(addr)
	message := nl.NewIfAddrmsg(unix.AF_INET)
	if prefix.Addr().Is6() {
		message.Family = unix.AF_INET6
	}
	message.Prefixlen = uint8(prefix.Bits()) //nolint:gosec // at most 128
	message.Scope = uint8(addr.Scope)        //nolint:gosec // as the kernel has it
	message.Index = uint32(addr.LinkIndex)   //nolint:gosec // as the kernel has it
	request := nl.NewNetlinkRequest(kind, unix.NLM_F_ACK|flags)
	request.AddData(message)
	request.AddData(nl.NewRtAttr(unix.IFA_LOCAL, prefix.Addr().AsSlice()))
	if kind == unix.RTM_DELADDR {
		return request
	}
	lifetime := nl.IfaCacheInfo{IfaCacheinfo: unix.IfaCacheinfo{
		Valid:    uint32(addr.ValidLft),    //nolint:gosec // positive
		Prefered: uint32(addr.PreferedLft), //nolint:gosec,misspell // positive; as the kernel spells it
	}}
	request.AddData(nl.NewRtAttr(unix.IFA_ADDRESS, prefix.Addr().AsSlice()))
	request.AddData(nl.NewRtAttr(unix.IFA_FLAGS, nl.Uint32Attr(uint32(addr.Flags)))) //nolint:gosec // positive
	request.AddData(nl.NewRtAttr(unix.IFA_CACHEINFO, lifetime.Serialize()))
	if addr.Label != "" {
		request.AddData(nl.NewRtAttr(unix.IFA_LABEL, nl.ZeroTerminated(addr.Label)))
	}
	return request
}
