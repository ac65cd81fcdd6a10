package election

import "github.com/vipd/vipd/election/internal/rpc"

// The peer calls of this package. Paths and bodies are the wire format, which must stay compatible with earlier releases.
//
//nolint:gochecknoglobals // never changed
var (
	apiEnrol  = rpc.Endpoint[enrolRequest, enrolResponse]{Path: "/enrol", Callers: rpc.Uncertified, Leader: true}
	apiToken  = rpc.Endpoint[tokenRequest, newToken]{Path: "/token", Leader: true}
	apiRevoke = rpc.Command[string]{Path: "/revoke", Leader: true} // the token's ID
	apiRotate = rpc.Command[string]{Path: "/rotate", Leader: true} // the fingerprint of the CA to replace
)

// route registers the peer calls that the leader answers.
func (p *certKeeper) route(r *rpc.Router) {
	apiEnrol.Handle(r, p.registrar.enrol)
	apiToken.Handle(r, p.registrar.makeToken)
	apiRevoke.Handle(r, p.registrar.revoke)
	apiRotate.Handle(r, p.registrar.beginRotation)
}
