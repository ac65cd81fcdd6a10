package control

import (
	"slices"
	"strings"
	"unicode"

	"go.uber.org/zap/zapcore"
)

// maxName is the maximum length of a name, ID or address in a request, in
// bytes: a DNS name (RFC 1035 §2.3.4) and a port.
const maxName = 255 + len(":65535")

// arguments is the request body of a command.
type arguments interface {
	check() error // an error is a usage error
}

// NoArguments is the body of a command that has none.
type NoArguments struct{}

// JoinArguments is the request of [PostJoin].
type JoinArguments struct {
	Peer  string `json:"peer"`  // any member, as "host" or "host:port"
	Token string `json:"token"` // from [PostTokenCreate] in that cluster; "" resumes an interrupted join
}

// MarshalLogObject implements [zapcore.ObjectMarshaler]. It keeps the token out of the log.
func (a JoinArguments) MarshalLogObject(line zapcore.ObjectEncoder) error {
	line.AddString("peer", a.Peer)
	return nil
}

// RevokeArguments is the request of [PostTokenRevoke].
type RevokeArguments struct {
	ID string `json:"id"`
}

const maxTokenID = 16 // characters

func (NoArguments) check() error { return nil }

func (Founding) check() error { return nil }

func (Leaving) check() error { return nil }

func (Reload) check() error { return nil }

func (a JoinArguments) check() error {
	if a.Peer == "" {
		return UsageError("", "join needs the address of a member")
	}
	if err := checkName("the peer", a.Peer); err != nil {
		return err
	}
	return checkToken(a.Token)
}

func (r Removal) check() error {
	if r.Node == "" {
		return UsageError("", "remove needs the name of a member")
	}
	return checkName("the node", r.Node)
}

func (a RevokeArguments) check() error {
	if a.ID == "" {
		return UsageError("", "revoke needs the id of a token")
	}
	if len(a.ID) > maxTokenID { // this may be the token itself, which must not appear in a message
		return UsageError("", "that is not a token id; `vipd token list` shows them")
	}
	return checkName("the id", a.ID)
}

func (l LogLevel) check() error {
	if !slices.Contains(LogLevels(), l.Level) {
		return UsageError("give one of "+strings.Join(LogLevels(), ", "), "the log has no level %q", l.Level)
	}
	return nil
}

func (t Target) check() error { return checkName("the node", t.Node) }

func (t Transfer) check() error {
	if t.Cancel && (t.Node != "" || !t.At.IsZero()) {
		return UsageError("vipd transfer --cancel", "--cancel cannot be combined with other arguments")
	}
	return checkName("the node", t.Node)
}

// checkName rejects text that cannot be a name or an address, before it reaches
// a log or the network.
func checkName(what, name string) error {
	if len(name) > maxName {
		return UsageError("", "%s is longer than %d bytes", what, maxName)
	}
	if strings.ContainsFunc(name, isInvalidRune) {
		return UsageError("", "%s %q contains characters that are invalid in a name", what, name)
	}
	return nil
}

// checkToken rejects text that cannot be a token. The error does not include
// the text.
func checkToken(token string) error {
	if len(token) > maxName || strings.ContainsFunc(token, isInvalidRune) {
		return UsageError("", "the token is too long or contains invalid characters")
	}
	return nil
}

func isInvalidRune(r rune) bool {
	return r == unicode.ReplacementChar || unicode.IsSpace(r) || !unicode.IsPrint(r)
}
