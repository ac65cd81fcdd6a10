package daemon

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/keepalived/cutover"
	"github.com/vipd/vipd/internal/wait"
	"github.com/vipd/vipd/vip"
)

// trialPlatform is the [Platform] of a session that begins in a cutover's trial. Until that ends, it only notes what the
// agent wants, since keepalived has the VIPs.
type trialPlatform struct {
	Platform
	trial cutover.Trial
	log   *zap.Logger

	mu       sync.RWMutex // write-locked for what changes the next two, and for the whole end of the trial
	isOver   bool
	validFor time.Duration // of the last Bind; 0 if the VIPs are not to be bound

	gate     sync.Mutex // orders the deadlines, without waiting for the kernel
	deadline int64
}

// inTrial reports whether a platform still only pretends.
func inTrial(p Platform) bool {
	t, ok := p.(*trialPlatform)
	return ok && t.pretends()
}

func (t *trialPlatform) pretends() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return !t.isOver
}

// skip calls do only after the trial.
func (t *trialPlatform) skip(do func() error) error {
	if t.pretends() {
		return nil
	}
	return do()
}

func (t *trialPlatform) Arm() error              { return t.skip(t.Platform.Arm) }
func (t *trialPlatform) Check() error            { return t.skip(t.Platform.Check) }
func (t *trialPlatform) Broken() error           { return t.skip(t.Platform.Broken) }
func (t *trialPlatform) Close() error            { return t.skip(t.Platform.Close) }
func (t *trialPlatform) Clear() error            { return t.skip(t.Platform.Clear) }
func (t *trialPlatform) ResetConnections() error { return t.skip(t.Platform.ResetConnections) }

func (t *trialPlatform) SendAnnouncements(some []vip.Address, replies bool) error {
	return t.skip(func() error { return t.Platform.SendAnnouncements(some, replies) })
}

// SetDeadline has no effect while there is no gate.
func (t *trialPlatform) SetDeadline(boottime int64) {
	t.gate.Lock()
	defer t.gate.Unlock()
	t.deadline = boottime
	t.Platform.SetDeadline(boottime)
}

// want notes the lifetime of the VIPs, and reports whether the trial is over.
func (t *trialPlatform) want(validFor time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.validFor = validFor
	return t.isOver
}

func (t *trialPlatform) Bind(validFor time.Duration) error {
	if !t.want(validFor) {
		return nil
	}
	return t.Platform.Bind(validFor)
}

func (t *trialPlatform) Unbind() error {
	if !t.want(0) {
		return nil
	}
	return t.Platform.Unbind()
}

func (t *trialPlatform) Bound() (bool, error) {
	if t.pretends() {
		return true, nil
	}
	return t.Platform.Bound()
}

func (t *trialPlatform) Present() ([]string, error) {
	if t.pretends() {
		return nil, nil
	}
	return t.Platform.Present()
}

func (t *trialPlatform) Foreign() ([]string, error) {
	if t.pretends() {
		return nil, nil
	}
	return t.Platform.Foreign()
}

func (t *trialPlatform) Change(next vip.Config, validFor time.Duration) error {
	if t.pretends() {
		return diag.CutoverUnfinished().Err()
	}
	return t.Platform.Change(next, validFor)
}

// Watch also waits for the end of the trial.
func (t *trialPlatform) Watch(ctx context.Context, ready func()) error {
	var waiting sync.WaitGroup
	defer waiting.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	waiting.Go(func() {
		for t.trial.IsOn() {
			if !wait.Sleep(ctx, 20*time.Millisecond) {
				return
			}
		}
		if err := t.takeOver(); err != nil { // the agent finds that too, and retries
			t.log.Error("cannot take the VIPs over from keepalived", zap.Error(err), zap.String("hint", hint.Of(err)))
		}
	})
	return t.Platform.Watch(ctx, ready)
}

// takeOver does at once all that was left out.
func (t *trialPlatform) takeOver() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isOver {
		return nil
	}
	t.isOver = true
	p := t.Platform
	if err := p.Arm(); err != nil {
		return err
	}
	t.gate.Lock()
	p.SetDeadline(t.deadline)
	t.gate.Unlock()
	err := errors.Join(p.Config().Routing.RemoveKeepalived(), vip.NewBinder(p.Config()).UnbindUngated(), p.Unbind()) // also on its vmac
	if t.validFor == 0 {
		return err
	}
	return errors.Join(err, p.Bind(t.validFor), p.Announce())
}

func (g *group) diagnoseTrial() []diag.Diagnostic {
	if !inTrial(g.cfg.Platform) {
		return nil
	}
	return []diag.Diagnostic{diag.CutoverUnfinished()}
}
