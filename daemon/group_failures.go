package daemon

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/diag"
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

// endService is called when a named group has ended. If its agent was cancelled, it stops the service, since the group
// may not start again for a long time.
func (g *group) endService(ctx context.Context) {
	if state := g.agent.State(); state.Orders.Done || !state.MayRun() {
		g.endDirty(false, nil)
		return
	}
	ofHooks, ofUnits := g.hooks.stopService(ctx, "the group has failed on this host", hooks.Config{})
	if err := errors.Join(ofHooks, ofUnits); err != nil {
		g.cfg.Log.Error("the service may still run on this host", zap.Error(err), zap.String("hint", "stop it"))
	}
	g.endDirty(true, ofHooks)
}
