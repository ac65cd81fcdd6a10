package lan

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"

	"golang.org/x/net/bpf"
)

// An intent tells the other host of a pair that the sender is about to take over. It is a request for a VIP with a mark,
// and so passes wherever a probe does. It goes to the peer's MAC address, because a switch may suppress a broadcast, and
// a host without the VIP has not joined its multicast group. Other machines see an ordinary request.

// intentMark is in the same field as [offerMark].
const intentMark Mark = "\x02vipd\x02"

// Intent is a message to the other host of a pair.
type Intent struct {
	Link string
	VIP  netip.Addr // any on that link; it chooses the family
	To   net.HardwareAddr
}

// SendIntent implements [Network].
func (Linux) SendIntent(i Intent) error {
	link, err := ethernet(i.Link)
	if err != nil {
		return err
	}
	conn, err := Listen(link.Index, i.VIP.Is6(), ReplyFilter(i.VIP.Is6()))
	if err != nil {
		return fmt.Errorf("listen on %s: %w", i.Link, err)
	}
	defer closeLater(conn)
	r := Request{MAC: [6]byte(link.HardwareAddr), From: Source(link.Index, []netip.Addr{i.VIP}), Target: i.VIP, Mark: intentMark}
	return send(conn, r, i.To)
}

// HearIntents implements [Network].
func (Linux) HearIntents(ctx context.Context, link string, is6 bool, heard func(from net.HardwareAddr)) error {
	_, err := awaitRequest(ctx, link, is6, func(request []byte, from net.HardwareAddr) bool {
		if isIntent(request, is6) {
			heard(from)
		}
		return false
	})
	return err
}

func isIntent(request []byte, is6 bool) bool { return intentMark.Marks(request, is6).IsValid() }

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
