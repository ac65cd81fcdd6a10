package lanwatch

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// resetMemory is how long a failed reset is reported. Most clients have timed out by then.
const resetMemory = 10 * time.Minute

// Resets remembers the last failure to reset the connections of clients. The zero value is ready to use.
type Resets struct{ last atomic.Pointer[resetFailure] }

type resetFailure struct {
	diag.Diagnostic
	at time.Time
}

// Note records err unless it is nil, and returns it.
func (r *Resets) Note(err error) error {
	if err != nil {
		r.last.Store(&resetFailure{diag.ResetFailed(err.Error(), cmp.Or(hint.Of(err), "such clients reconnect when they next send, or time out")), time.Now()})
	}
	return err
}

// Diagnostics reports a recent failure.
func (r *Resets) Diagnostics() []diag.Diagnostic {
	if last := r.last.Load(); last != nil && time.Since(last.at) < resetMemory {
		return []diag.Diagnostic{last.Diagnostic}
	}
	return nil
}
