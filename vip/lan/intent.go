package lan

import (
	"context"
	"fmt"
	"net"
	"net/netip"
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
