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

// trialKernel is the [Kernel] of a session that begins in a cutover's trial. Until that ends, it only notes what the
// agent wants, since keepalived has the VIPs.
type trialKernel struct {
	linuxKernel
	trial cutover.Trial
	log   *zap.Logger

	mu       sync.RWMutex // write-locked for what changes the next two, and for the whole end of the trial
	isOver   bool
	validFor time.Duration // of the last Bind; 0 if the VIPs are not to be bound

	gate     sync.Mutex // orders the deadlines, without waiting for the kernel
	deadline int64
}

// inTrial reports whether a kernel still only pretends.
func inTrial(k Kernel) bool {
	t, ok := k.(*trialKernel)
	return ok && t.pretends()
}

func (t *trialKernel) pretends() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return !t.isOver
}

// skip calls do only after the trial.
func (t *trialKernel) skip(do func() error) error {
	if t.pretends() {
		return nil
	}
	return do()
}

func (t *trialKernel) Arm() error              { return t.skip(t.linuxKernel.Arm) }
func (t *trialKernel) Check() error            { return t.skip(t.linuxKernel.Check) }
func (t *trialKernel) Broken() error           { return t.skip(t.linuxKernel.Broken) }
func (t *trialKernel) Close() error            { return t.skip(t.linuxKernel.Close) }
func (t *trialKernel) Clear() error            { return t.skip(t.linuxKernel.Clear) }
func (t *trialKernel) ResetConnections() error { return t.skip(t.linuxKernel.ResetConnections) }

func (t *trialKernel) SendAnnouncements(some []vip.Address, replies bool) error {
	return t.skip(func() error { return t.linuxKernel.SendAnnouncements(some, replies) })
}

// SetDeadline has no effect while there is no gate.
func (t *trialKernel) SetDeadline(boottime int64) {
	t.gate.Lock()
	defer t.gate.Unlock()
	t.deadline = boottime
	t.linuxKernel.SetDeadline(boottime)
}

// want notes the lifetime of the VIPs, and reports whether the trial is over.
func (t *trialKernel) want(validFor time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.validFor = validFor
	return t.isOver
}

func (t *trialKernel) Bind(validFor time.Duration) error {
	if !t.want(validFor) {
		return nil
	}
	return t.linuxKernel.Bind(validFor)
}

func (t *trialKernel) Unbind() error {
	if !t.want(0) {
		return nil
	}
	return t.linuxKernel.Unbind()
}

func (t *trialKernel) Bound() (bool, error) {
	if t.pretends() {
		return true, nil
	}
	return t.linuxKernel.Bound()
}

func (t *trialKernel) Present() ([]string, error) {
	if t.pretends() {
		return nil, nil
	}
	return t.linuxKernel.Present()
}

func (t *trialKernel) Foreign() ([]string, error) {
	if t.pretends() {
		return nil, nil
	}
	return t.linuxKernel.Foreign()
}

func (t *trialKernel) Change(next vip.Config, validFor time.Duration) error {
	if t.pretends() {
		return diag.CutoverUnfinished().Err()
	}
	return t.linuxKernel.Change(next, validFor)
}

// Watch also waits for the end of the trial.
func (t *trialKernel) Watch(ctx context.Context, ready func()) error {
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
	return t.linuxKernel.Watch(ctx, ready)
}

// takeOver does at once all that was left out.
func (t *trialKernel) takeOver() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isOver {
		return nil
	}
	t.isOver = true
	k := t.linuxKernel
	if err := k.Arm(); err != nil {
		return err
	}
	t.gate.Lock()
	k.SetDeadline(t.deadline)
	t.gate.Unlock()
	err := errors.Join(k.Config().Routing.RemoveKeepalived(), vip.NewBinder(k.Config()).UnbindUngated(), k.Unbind()) // also on its vmac
	if t.validFor == 0 {
		return err
	}
	return errors.Join(err, k.Bind(t.validFor), k.Announce())
}

func (g *group) diagnoseTrial() []diag.Diagnostic {
	if !inTrial(g.cfg.Kernel) {
		return nil
	}
	return []diag.Diagnostic{diag.CutoverUnfinished()}
}
