package pki

import "github.com/vipd/vipd/election/rpc"

// The peer calls of this package. Paths and bodies are the wire format.
//
//nolint:gochecknoglobals // never changed
var (
	EnrolCall  = rpc.Endpoint[EnrolRequest, EnrolResponse]{Path: "/enrol", Callers: rpc.Uncertified, Leader: true}
	TokenCall  = rpc.Endpoint[TokenRequest, newToken]{Path: "/token", Leader: true}
	RevokeCall = rpc.Command[string]{Path: "/revoke", Leader: true} // the token's ID
	RotateCall = rpc.Command[string]{Path: "/rotate", Leader: true} // the fingerprint of the CA to replace
)

// Route registers the peer calls that the leader answers.
func (p *Certificates) Route(r *rpc.Router) {
	EnrolCall.Handle(r, p.registrar.enrol)
	TokenCall.Handle(r, p.registrar.makeToken)
	RevokeCall.Handle(r, p.registrar.revoke)
	RotateCall.Handle(r, p.registrar.beginRotation)
}
