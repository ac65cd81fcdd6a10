package agent

import (
	"time"

	"github.com/vipd/vipd/internal/diag"
)

// Interference tracks changes that other software or an operator makes to the
// VIPs on this host.
type Interference struct {
	Times int       `json:"Times"` // the number of recent changes
	Last  time.Time `json:"Last"`  // when the last change was seen
	What  string    `json:"What"`  // what the last change was
	Ever  int       `json:"Ever"`  // the number of changes since startup
}

// note counts a change seen at now. Times resets after five minutes without a
// change.
func (i *Interference) note(what string, now time.Time) {
	if now.Sub(i.Last) > stablePeriod {
		i.Times = 0
	}
	i.Times++
	i.Ever++
	i.Last = now
	i.What = what
}

// Diagnostics reports repeated interference until five minutes have passed without
// any. The first two changes cause no diagnostic, since they may be an operator's mistake.
func (i Interference) Diagnostics(now time.Time) []diag.Diagnostic {
	if i.Times < 3 || now.Sub(i.Last) > stablePeriod {
		return nil
	}
	return []diag.Diagnostic{diag.Interference(i.Times, i.What)}
}
