package lan

import (
	"bytes"
	"net/netip"

	"golang.org/x/net/bpf"
)

// Mark tells vipd on other hosts what a request means. Any other machine sees an ordinary request.
type Mark string

// The marks with which hosts settle who creates the cluster for a VIP. They are in the same field as [offerMark].
const (
	Bid       Mark = "\x02vipd\x03" // the sender is about to create it
	Objection Mark = "\x02vipd\x04" // the receiver must not
)

// MarkFilter returns a socket filter for the packets that can have a [Mark].
func MarkFilter(is6 bool) []bpf.Instruction { return requestFilter(is6) }

// Marks returns the VIP for which a request has this mark, or the zero Addr.
func (m Mark) Marks(request []byte, is6 bool) netip.Addr {
	switch {
	case !is6 && len(request) >= arpSize && Mark(request[arpTargetMAC:arpTarget]) == m:
		return netip.AddrFrom4([4]byte(request[arpTarget:]))
	case is6 && len(request) > ndOptions && bytes.HasSuffix(request[ndOptions:], []byte(m)):
		return netip.AddrFrom16([16]byte(request[ndTarget:]))
	}
	return netip.Addr{}
}
