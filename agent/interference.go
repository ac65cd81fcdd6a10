package agent

import (
	"fmt"
	"time"
)

// Interference tracks changes that other software or an operator makes to the
// VIPs on this host.
type Interference struct {
	Times int       // the number of recent changes
	Last  time.Time // when the last change was seen
	What  string    // what the last change was
	Ever  int       // the number of changes since startup
}

// note counts a change seen at now. Times resets after five minutes without a
// change.
func (i *Interference) note(what string, now time.Time) {
	if now.Sub(i.Last) > stablePeriod {
		i.Times = 0
	}
	i.Times, i.Ever, i.Last, i.What = i.Times+1, i.Ever+1, now, what
}

// Warning returns a warning about repeated interference, or "". The first two
// changes cause none, since they may be an operator's mistake.
func (i Interference) Warning() string {
	if i.Times < 3 {
		return ""
	}
	return fmt.Sprintf("SOMETHING ELSE ON THIS HOST CHANGES THE VIPS, %d times by now; last it %s (keepalived, the network configuration, or a script? `ip monitor address` shows when)",
		i.Times, i.What)
}
