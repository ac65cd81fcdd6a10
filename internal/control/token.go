package control

import (
	"fmt"
	"time"
)

// Limits of [TokenUse].
const (
	minTTL  = time.Minute
	maxTTL  = 30 * 24 * time.Hour
	maxUses = 100
)

// TokenUse is how long a token is valid and how many hosts may join with it.
type TokenUse struct {
	TTL  Millis `json:"ttl_ms"` // 1 min … 30 days
	Uses int    `json:"uses"`   // how many hosts may join with the token, 1 … 100
}

// NewToken is the answer to [PostTokenCreate]. Text and JoinCommand contain a secret, which
// can't be read again later.
type NewToken struct {
	ID          string    `json:"id"`
	Text        string    `json:"token"`        // the secret that the joining host presents
	JoinCommand string    `json:"join_command"` // the command to run on the joining host
	Expires     time.Time `json:"expires"`
	TokenUse
}

// Token is what the cluster knows of a token. The cluster does not know the secret.
type Token struct {
	ID      string    `json:"id"`
	By      string    `json:"by"` // the name of the member on which the token was made
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	Uses    int       `json:"uses"` // how many hosts may join with the token
	Left    int       `json:"left"` // how many more hosts may join
	Revoked bool      `json:"revoked"`
}

func (u TokenUse) check() error {
	if ttl := u.TTL.Duration(); ttl < minTTL || ttl > maxTTL {
		return &Error{
			Message: fmt.Sprintf("a token cannot be valid for %s", ttl),
			Advice:  "give it from 1m to 30d, for example --ttl 1h", Code: CodeUsage,
		}
	}
	if u.Uses < 1 || u.Uses > maxUses {
		return &Error{
			Message: fmt.Sprintf("a token cannot be valid for %d hosts", u.Uses),
			Advice:  fmt.Sprintf("give it from 1 to %d uses, for example --uses 2", maxUses), Code: CodeUsage,
		}
	}
	return nil
}
