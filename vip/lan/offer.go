package lan

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"time"
)

// Offer tells a VIP's holder that the sender is healthy, and would take over. It travels in a request for the VIP, and so
// passes where a firewall blocks the peer port. The holder decides whether it lets go.
//
// A request with only the mark stands for the zero value.
type Offer struct {
	// Unanswered says that the holder answers this request, but not the sender's pings on this network. It is
	// sent only in the mode available.
	Unanswered bool
	// MissedElsewhere says that the holder no longer answers on another network of the group, where other machines do.
	// In the mode fence it also says that the sender will switch off a holder that lets go.
	MissedElsewhere bool
	// Priority is the sender's effective one if it preempts, after Delay; else 0.
	Priority int
	Delay    time.Duration
}

// offerMark is in a field of a request that other receivers ignore: ARP's target hardware address, or the end of a nonce.
const offerMark = "\x02vipd\x01"

// The details of an offer follow an ARP packet, in place of Ethernet's padding, or begin the nonce. They are a tag,
// flags, the priority in two bytes, and the delay in four, as milliseconds.
const (
	detailsSize = 8
	detailsTag  = 'v'

	flagUnanswered      = 1
	flagMissedElsewhere = 2
)

func (o Offer) details() []byte {
	var flags byte
	if o.Unanswered {
		flags |= flagUnanswered
	}
	if o.MissedElsewhere {
		flags |= flagMissedElsewhere
	}
	b := binary.BigEndian.AppendUint16([]byte{detailsTag, flags}, uint16(o.Priority)) //nolint:gosec // at most 254
	return binary.BigEndian.AppendUint32(b, uint32(o.Delay.Milliseconds()))           //nolint:gosec // at most an hour
}

// parseDetails returns the zero value for anything else, such as padding.
func parseDetails(b []byte) Offer {
	if len(b) < detailsSize || b[0] != detailsTag {
		return Offer{}
	}
	return Offer{
		Unanswered:      b[1]&flagUnanswered != 0,
		MissedElsewhere: b[1]&flagMissedElsewhere != 0,
		Priority:        int(binary.BigEndian.Uint16(b[2:])),
		Delay:           time.Duration(binary.BigEndian.Uint32(b[4:])) * time.Millisecond,
	}
}

// offered returns the offer in a request and the VIP that it is for. Without an offer, that is the zero Addr.
func offered(request []byte, is6 bool) (Offer, netip.Addr) {
	switch {
	case !is6 && len(request) >= arpSize && string(request[arpTargetMAC:arpTarget]) == offerMark:
		return parseDetails(request[arpSize:]), netip.AddrFrom4([4]byte(request[arpTarget:]))
	case is6 && len(request) > ndOptions && bytes.HasSuffix(request[ndOptions:], []byte(offerMark)):
		return nonceDetails(request[ndOptions:]), netip.AddrFrom16([16]byte(request[ndTarget:]))
	}
	return Offer{}, netip.Addr{}
}

// nonceDetails reads the last of a solicitation's options.
func nonceDetails(options []byte) Offer {
	start := len(options) - len(offerMark) - detailsSize - 2
	if start < 0 || options[start] != optionNonce {
		return Offer{}
	}
	return parseDetails(options[start+2:])
}
