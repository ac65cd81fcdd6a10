package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// EnrolmentLasts is how long a host has to join after it receives a
// certificate.
const EnrolmentLasts = time.Hour

const (
	maxTokens      = 100
	tokenRetention = 7 * 24 * time.Hour // how long an expired token is kept
	maxRemoved     = 1000               // ids of 16 bytes

	minTTL  = time.Minute
	maxTTL  = 30 * 24 * time.Hour
	maxUses = 100
)

// Token is the replicated record of a join token. No member stores the secret.
type Token struct {
	ID      string    `json:"id"`
	Hash    []byte    `json:"hash"`    // hash of the secret
	Created time.Time `json:"created"` // by the clock of the leader, like all times here
	Expires time.Time `json:"expires"`
	By      string    `json:"by"`   // the member on which it was created
	Uses    int       `json:"uses"` // how many hosts may join with the token
	Left    int       `json:"left"` // how many hosts may still join with the token
	Revoked bool      `json:"revoked,omitempty"`
}

// Enrolment records a host that has received a certificate and is about to
// join.
type Enrolment struct {
	ID      string    `json:"id"`              // id of the host
	Token   string    `json:"token,omitempty"` // id of the token; empty if cluster.secret_file was used
	Time    time.Time `json:"time"`
	Expires time.Time `json:"expires"`
	Timing  uint64    `json:"timing,omitempty"` // the [Timing.Number] at the time
}

// Use is the lifetime and the use limit of a new token.
type Use struct {
	TTL  time.Duration `json:"ttl"`  // 1 min … 30 d
	Uses int           `json:"uses"` // 1 … 100
}

// Check returns an error if u is out of range.
func (u Use) Check() error {
	if u.TTL < minTTL || u.TTL > maxTTL || u.Uses < 1 || u.Uses > maxUses {
		return hint.New("a token is valid for 1 minute to 30 days and for 1 to 100 hosts", "for example: vipd token create --ttl 1h --uses 2")
	}
	return nil
}

// Token returns the token with the given ID.
func (s State) Token(id string) (Token, bool) {
	i := slices.IndexFunc(s.Tokens, func(t Token) bool { return t.ID == id })
	if i < 0 {
		return Token{}, false
	}
	return s.Tokens[i], true
}

// withToken adds t and drops tokens that expired long before it was created.
func (s State) withToken(t Token) []Token {
	kept := slices.DeleteFunc(slices.Clone(s.Tokens), func(old Token) bool { return old.Expires.Add(tokenRetention).Before(t.Created) })
	return lastOf(append(kept, t), maxTokens)
}

func (s State) changeToken(id string, change func(*Token)) []Token {
	tokens := slices.Clone(s.Tokens)
	for i := range tokens {
		if tokens[i].ID == id {
			change(&tokens[i])
		}
	}
	return tokens
}

// revoke revokes a token, and cancels the pending enrolments that used it.
func (s State) revoke(id string) State {
	s.Tokens = s.changeToken(id, func(t *Token) { t.Revoked = true })
	s.Enrolled = slices.DeleteFunc(slices.Clone(s.Enrolled), func(e Enrolment) bool { return e.Token == id })
	return s
}

// MayEnrol returns an error if the host must not receive a certificate.
func (s State) MayEnrol(e Enrolment) error {
	if slices.Contains(s.Removed, e.ID) {
		return ErrRemoved
	}
	if e.Token == "" {
		return nil
	}
	t, ok := s.Token(e.Token)
	switch {
	case !ok:
		return RefusedToken("the cluster knows no token %s: it was made by another cluster, or before the last `vipd rotate`", e.Token)
	case t.Revoked:
		return RefusedToken("the token %s was revoked", e.Token)
	case !e.Time.Before(t.Expires):
		return RefusedToken("the token %s expired at %s; the clock of the leader says %s", e.Token, clockText(t.Expires), clockText(e.Time))
	case t.Left <= 0 && !s.hasEnrolled(e):
		return RefusedToken("the token %s is used up: its limit of uses was %d", e.Token, t.Uses)
	}
	return nil
}

// RefusedToken returns the error for a rejected token. The message should
// include the token's ID.
func RefusedToken(format string, args ...any) error {
	return hint.New(fmt.Sprintf(format, args...), "make a new one on a member: vipd token create")
}

func clockText(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 MST") }

// enrol records that a host has received a certificate. A retry after a lost
// response does not use the token twice.
func (s State) enrol(e Enrolment) State {
	again := s.hasEnrolled(e)
	s.Enrolled = append(s.enrolmentsExcept(e.ID), e)
	s.Enrolled = slices.DeleteFunc(s.Enrolled, func(o Enrolment) bool { return o.Expires.Before(e.Time) })
	if !again {
		s.Tokens = s.changeToken(e.Token, func(t *Token) { t.Left-- })
	}
	return s
}

func (s State) hasEnrolled(e Enrolment) bool {
	return slices.ContainsFunc(s.Enrolled, func(o Enrolment) bool { return o.ID == e.ID && o.Token == e.Token })
}

// enrolmentsExcept returns the enrolments of all hosts except id.
func (s State) enrolmentsExcept(id string) []Enrolment {
	return slices.DeleteFunc(slices.Clone(s.Enrolled), func(e Enrolment) bool { return e.ID == id })
}
