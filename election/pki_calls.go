package election

// The peer calls of this package. Paths and bodies are the wire format, which must stay compatible with earlier releases.
//
//nolint:gochecknoglobals // never changed
var (
	apiEnrol  = endpoint[enrolRequest, enrolResponse]{path: "/enrol", callers: uncertified, leader: true}
	apiToken  = endpoint[tokenRequest, newToken]{path: "/token", leader: true}
	apiRevoke = command[string]{path: "/revoke", leader: true} // the token's ID
	apiRotate = command[string]{path: "/rotate", leader: true} // the fingerprint of the CA to replace
)

// route registers the peer calls that the leader answers.
func (p *certKeeper) route(r *router) {
	apiEnrol.handle(r, p.registrar.enrol)
	apiToken.handle(r, p.registrar.makeToken)
	apiRevoke.handle(r, p.registrar.revoke)
	apiRotate.handle(r, p.registrar.beginRotation)
}
