package daemon

import (
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// The pause before a failed group starts again doubles from the first to the longest.
const (
	firstGroupRetry   = 250 * time.Millisecond
	longestGroupRetry = 4 * time.Second
)

// groupFailures lists the named groups that have failed on this host and do not run again yet.
type groupFailures struct {
	mu     sync.Mutex
	byName map[string]diag.Diagnostic
}

// add records why a group has ended, and logs that unless it is known.
func (f *groupFailures) add(name string, err error, log *zap.Logger) {
	d := diag.GroupDown(name, err.Error(), hint.Of(err))
	f.mu.Lock()
	known := f.byName[name] == d
	if f.byName == nil {
		f.byName = make(map[string]diag.Diagnostic)
	}
	f.byName[name] = d
	f.mu.Unlock()
	if !known {
		log.Error("a group has failed on this host; the other groups continue", zap.String("group", name), zap.Error(err), zap.String("hint", d.Hint))
	}
}

func (f *groupFailures) remove(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.byName, name)
}

func (f *groupFailures) diagnostics() []diag.Diagnostic {
	f.mu.Lock()
	defer f.mu.Unlock()
	var all []diag.Diagnostic
	for _, name := range slices.Sorted(maps.Keys(f.byName)) {
		all = append(all, f.byName[name])
	}
	return all
}
