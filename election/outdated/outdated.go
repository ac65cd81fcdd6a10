// Package outdated decides whether another host runs a release that this one does not support, which is any before
// 0.9.0.
//
// Such a host is refused where a refusal changes nothing: in a join, and in `vipd restart`. A member that runs beside
// this one anyway, as after a reboot, keeps its connections and its vote. The lease is the same in all releases, so
// there is still only one holder, whereas a member that was cut off would look dead, and be fenced or doubled. But it
// may lack the calls with which it would prove that its service has stopped, and so is not fenced while it answers.
package outdated

import (
	"bufio"
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/vipd/vipd/election/peerport"
	"github.com/vipd/vipd/election/rpc"
)

// testTimeout limits one test of a host.
const testTimeout = 2 * time.Second

// Is reports whether the host at address is too old. A host that does not answer is not. Both hosts must have a
// certificate of the cluster, and need not be members.
func Is(ctx context.Context, peers *rpc.Peers, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, testTimeout)
	defer cancel()
	address, err := rpc.WithPort(address)
	if err != nil {
		return false
	}
	conn, err := peers.AsMember().Dial(ctx, address)
	if err != nil {
		return false
	}
	defer conn.Close()
	if peerport.ProtocolOf(conn) > 0 {
		return false
	}
	// 0.9.0 has no protocol number either, but it is the first release whose member record has the field below. It
	// therefore cannot decode this request, and answers 400. The others ignore the field, and refuse a join without an
	// ID with 409. Neither touches its disk.
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/join", strings.NewReader(`{"reach":{"isolated":0}}`))
	if err != nil {
		return false
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := request.Write(conn); err != nil {
		return false
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusConflict
}
