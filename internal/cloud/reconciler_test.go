package cloud

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
)

// fake is a provider with two addresses, and the group of the reconciler under test.
type fake struct {
	*Reconciler

	mu                sync.Mutex
	view              View
	changed           chan struct{}
	here              [2]bool
	readErr, writeErr error
	stale             int   // how many reads still show both addresses elsewhere, as EC2 may after it has shown a change
	ignores           bool  // accepts writes without applying them
	secondErr         error // of the write for the second address
	others            bool
	blind             bool          // it can claim without a read
	lag               time.Duration // of a look at the view
	onRead            func(context.Context)
	onWrite           func(context.Context)
	reads, writes     int
	updated           State // what the last call of Config.Updated has seen
}

func (f *fake) Read(ctx context.Context) (writes []Write, err error) {
	if hook := get(f, &f.onRead); hook != nil {
		hook(ctx)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reads++
	for i, here := range f.here {
		if !here || f.stale > 0 {
			writes = append(writes, func(ctx context.Context) error { return f.write(ctx, i) })
		}
	}
	f.stale = max(0, f.stale-1)
	return writes, f.readErr
}

func (f *fake) Claims() (writes []Write) {
	if f.blind { // set before the reconciler holds
		writes = append(writes, func(ctx context.Context) error { return f.write(ctx, 0) })
	}
	return writes
}

func (f *fake) write(ctx context.Context, i int) error {
	if hook := get(f, &f.onWrite); hook != nil {
		hook(ctx)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.writes++
	if i == 0 && f.writeErr != nil {
		return f.writeErr
	}
	if i == 1 && f.secondErr != nil {
		return f.secondErr
	}
	f.here[i] = !f.ignores
	return nil
}

func (f *fake) Verify(ctx context.Context) error {
	_, err := f.Read(ctx)
	return err
}

func get[T any](f *fake, field *T) T {
	f.mu.Lock()
	defer f.mu.Unlock()
	return *field
}

// after makes a change, signals it, and lets some time pass. It returns the calls in that time.
func (f *fake) after(d time.Duration, change func()) (reads, writes int) {
	f.mu.Lock()
	f.reads, f.writes = 0, 0
	change()
	close(f.changed)
	f.changed = make(chan struct{})
	f.mu.Unlock()
	synctest.Sleep(d)
	return get(f, &f.reads), get(f, &f.writes)
}

func (f *fake) noteUpdate() {
	state, _ := f.State(get(f, &f.view).Term)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.updated = state
}

func (f *fake) hold() { f.view.Term, f.view.Serving = f.view.Term+1, true }

func (f *fake) expect(t *testing.T, want State, handsOver bool) {
	t.Helper()
	if got, err := f.State(get(f, &f.view).Term); got != want || (f.Check() != nil) != handsOver {
		t.Errorf("state %s (%v), check %v; want %s, a hand-over %t", got, err, f.Check(), want, handsOver)
	}
}

func reconciling(t *testing.T, test func(t *testing.T, f *fake)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fake{view: View{Member: true}, changed: make(chan struct{})}
		f.Reconciler = New(Config{
			Updated: f.noteUpdate,
			Open:    func(Target) Driver { return f }, View: func() View { time.Sleep(get(f, &f.lag)); return get(f, &f.view) },
			Changed:     func() <-chan struct{} { return nil },
			Bound:       func() <-chan struct{} { return get(f, &f.changed) },
			OthersReach: func(uint64) bool { return get(f, &f.others) }, Redact: func(s string) string { return s }, Log: zap.NewNop(),
		})
		f.Set(&Target{Interval: 30 * time.Second, Timeout: 2 * time.Minute})
		go f.Run(t.Context())
		test(t, f)
	})
}

func TestReconcilerWritesOnlyWhileItServes(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		if reads, writes := f.after(5*time.Minute, func() {}); reads != 10 || writes != 0 || !f.Access().Known {
			t.Errorf("a standby: %d reads, %d writes", reads, writes)
		}
		if _, writes := f.after(time.Minute, func() { f.view.Term++ }); writes != 0 {
			t.Errorf("%d writes before the VIPs are bound", writes)
		}
		f.onWrite = func(context.Context) { f.mu.Lock(); f.view.Serving = false; f.mu.Unlock() } // without a signal
		if _, writes := f.after(time.Minute, f.hold); writes != 1 {
			t.Errorf("%d writes, and the lease ended during the first", writes)
		}
	})
}

func TestReconcilerAnnouncesItsConfirmation(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(time.Minute, f.hold)
		if got := get(f, &f.updated); got != Confirmed {
			t.Errorf("the last update has shown the state %q", got)
		}
	})
}

func TestReconcilerCancelsAWriteWithTheLease(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(time.Second, func() { f.hold(); f.onWrite = func(ctx context.Context) { <-ctx.Done() } })
		if _, ended := f.after(0, func() { f.view.Serving = false }); ended != 1 {
			t.Errorf("%d writes have ended", ended)
		}
	})
}

func TestReconcilerReadsFastAfterAMoveAndAReturn(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		if reads, writes := f.after(31*time.Second, f.hold); reads != 17 || writes != 2 {
			t.Errorf("after the move: %d reads, %d writes", reads, writes)
		}
		if reads, writes := f.after(5*time.Minute, func() {}); reads != 10 || writes != 0 {
			t.Errorf("later: %d reads, %d writes", reads, writes)
		}
		f.expect(t, Confirmed, false)
		if _, writes := f.after(2*time.Second, func() { f.view.Reachable++; f.here[1] = false }); writes != 1 || f.Counts().Thefts != 1 {
			t.Errorf("after a member's return: %d writes, %+v", writes, f.Counts())
		}
		f.expect(t, Repaired, false)
	})
}

func TestAStaleReadAfterAMoveIsNoTheft(t *testing.T) {
	for _, claims := range []bool{true, false} { // without a claim, the first read was the stale one
		reconciling(t, func(t *testing.T, f *fake) {
			f.after(time.Second, func() { f.hold(); f.here = [2]bool{!claims, !claims} })
			for _, stale := range []int{1, 3, 2} {
				if _, writes := f.after(2*time.Second, func() { f.stale = stale }); writes == 0 {
					t.Error("the claim is not repeated")
				}
				f.expect(t, Confirmed, false)
				f.after(4*time.Second, func() {})
			}
			f.after(time.Minute, func() {})
			if n := f.Counts().Thefts; n != 0 {
				t.Errorf("%d thefts", n)
			}
		})
	}
}

func TestATheftSoonAfterAMoveIsReportedIfItLasts(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(time.Second, f.hold)
		f.after(15*time.Second, func() { f.here, f.ignores = [2]bool{}, true })
		f.expect(t, Pending, false)
		f.after(30*time.Second, func() {})
		f.after(45*time.Second, func() { f.ignores = false })
		f.expect(t, Repaired, false)
		if n := f.Counts().Thefts; n != 1 {
			t.Errorf("%d thefts", n)
		}
	})
}

func TestRepairsDoNotHideAFightForTheAddress(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(time.Second, f.hold)
		for range 12 {
			f.after(5*time.Second, func() { f.here[0] = false })
		}
		if f.Counts().Thefts == 0 {
			t.Error("no theft is reported")
		}
	})
}

func TestReconcilerConfirmsEachTermAndTarget(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(time.Second, f.hold)
		f.after(time.Second, func() { f.view.Serving, f.readErr = false, errors.New("no answer") })
		f.after(time.Second, func() { f.view.Serving = true })
		f.expect(t, Unknown, false)
		f.after(time.Second, func() { f.hold(); f.hold() }) // another host may have held in between
		f.expect(t, Pending, false)
		f.after(time.Minute, func() { f.readErr = nil })
		f.expect(t, Confirmed, false)
		f.after(0, func() { f.readErr = errors.New("no answer") })
		f.Set(&Target{Interval: time.Minute, Interface: "eth1"})
		f.expect(t, Pending, false)
		f.Set(nil)
		if reads, _ := f.after(time.Hour, func() {}); reads > 1 {
			t.Errorf("%d reads without a target", reads)
		}
	})
}

func TestReconcilerHandsOverOnlyIfThisHostCannotClaim(t *testing.T) {
	unanswered := errors.New("no answer")
	for name, test := range map[string]struct {
		fault     func(*fake)
		handsOver bool
		calls     int // at most, in ten minutes
	}{
		"refused":           {func(f *fake) { f.writeErr, f.others = ErrRefused, true }, true, 32},
		"reads refused":     {func(f *fake) { f.readErr, f.others = ErrRefused, true }, true, 25},
		"all hosts refused": {func(f *fake) { f.readErr = ErrRefused }, false, 25},
		"never confirmed":   {func(f *fake) { f.ignores = true }, true, 350},
		"isolated":          {func(f *fake) { f.readErr, f.others = unanswered, true }, true, 25},
		"outage":            {func(f *fake) { f.readErr = unanswered }, false, 25},
		"throttled reads":   {func(f *fake) { f.readErr, f.others = ErrThrottled, true }, false, 15},
		"throttled claim":   {func(f *fake) { f.writeErr, f.others = ErrThrottled, true }, false, 32},
	} {
		t.Run(name, func(t *testing.T) {
			reconciling(t, func(t *testing.T, f *fake) {
				f.after(3*time.Second, func() { f.hold(); test.fault(f) })
				f.expect(t, Pending, false)
				if get(f, &f.writeErr) != nil && !test.handsOver == get(f, &f.here)[1] {
					t.Error("the second write must follow a refusal of the first, and nothing else")
				}
				if reads, writes := f.after(10*time.Minute, func() {}); reads+writes > test.calls {
					t.Errorf("%d reads and %d writes", reads, writes)
				}
				f.expect(t, Pending, test.handsOver)
				f.after(MaxPause+fastInterval, func() { f.readErr, f.writeErr, f.ignores = nil, nil, false })
				f.expect(t, Confirmed, false)
			})
		})
	}
}

func TestReconcilerKeepsASecondaryIPThatItServesWhenAnotherIsRefused(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.Set(&Target{AWS: new(AWS), Interval: 30 * time.Second, Timeout: 2 * time.Minute, Addresses: make([]netip.Addr, 2)})
		f.after(10*time.Minute, func() { f.hold(); f.secondErr, f.others = ErrRefused, true })
		f.expect(t, Pending, false)
		f.after(10*time.Minute, func() { f.here[0], f.writeErr = false, ErrRefused })
		f.expect(t, Pending, true)
		f.Set(&Target{AWS: &AWS{ElasticIP: "e"}, Interval: 30 * time.Second, Timeout: 2 * time.Minute, Addresses: make([]netip.Addr, 2)})
		f.after(10*time.Minute, func() { f.writeErr = nil })
		f.expect(t, Pending, true) // a standby's dry run has shown that it would do better
	})
}

func TestReconcilerWaitsForAReadIfItsDriverCannotClaimWithoutOne(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.cfg.Open = func(Target) Driver { return struct{ Driver }{f} }
		f.Set(&Target{Interval: time.Minute})
		if _, writes := f.after(time.Minute, func() { f.hold(); f.blind, f.readErr = true, ErrThrottled }); writes != 0 {
			t.Errorf("%d writes", writes)
		}
	})
}

func TestReconcilerClaimsOnceWhileTheProviderRejectsOnlyItsReads(t *testing.T) {
	for readErr, want := range map[error]int{ErrThrottled: 1, ErrRefused: 1, errSilent: 0} {
		reconciling(t, func(t *testing.T, f *fake) {
			if reads, writes := f.after(time.Second, func() { f.hold(); f.blind, f.readErr, f.others = true, readErr, true }); writes != want || reads != 1 {
				t.Errorf("%v: %d reads and %d writes at once", readErr, reads, writes)
			}
			if _, writes := f.after(10*time.Minute, func() {}); writes != 0 {
				t.Errorf("%v: %d more writes", readErr, writes)
			}
			f.expect(t, Pending, want == 0)
			f.after(2*MaxPause, func() { f.readErr = nil })
			f.expect(t, Confirmed, false)
			if _, writes := f.after(10*time.Minute, func() { f.readErr = readErr }); writes != 0 {
				t.Errorf("%v: %d writes of a confirmed holder", readErr, writes)
			}
		})
	}
}

func TestReconcilerRepeatsARefusedClaimWithoutAReadSlowly(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(0, func() { f.blind = true })
		f.Set(&Target{Interval: time.Second, Timeout: time.Minute})
		if _, writes := f.after(10*time.Minute, func() { f.hold(); f.readErr, f.writeErr = ErrRefused, ErrRefused }); writes < 10 || writes > 16 {
			t.Errorf("%d writes", writes)
		}
	})
}

func TestReconcilerIsIdleOutsideAClusterAndWithoutATarget(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		if reads, writes := f.after(time.Minute, func() { f.hold(); f.view.Member = false }); reads+writes > 0 {
			t.Errorf("outside a cluster: %d reads, %d writes", reads, writes)
		}
		f.Set(nil)
		f.after(time.Minute, func() { f.view = View{Member: true} })
		f.expect(t, "", false)
	})
}

func TestReconcilerKeepsItsResultsOnlyForTheSameTarget(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(time.Minute, func() { f.view.Term = 4 })
		f.after(time.Second, f.hold)
		f.after(0, func() { f.readErr = errSilent })
		f.Set(&Target{Interval: 30 * time.Second, Timeout: time.Hour})
		if f.expect(t, Confirmed, false); f.Access() != (Access{Known: true, Term: 4}) {
			t.Errorf("with another timeout: %+v", f.Access())
		}
		if f.Set(&Target{Interval: time.Minute, Interface: "eth1"}); f.Access().Known {
			t.Errorf("with another interface: %+v", f.Access())
		}
	})
}

func TestReconcilerForgetsTheRefusalsOfAnEarlierTerm(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(time.Minute, func() { f.hold(); f.writeErr, f.secondErr, f.others = ErrRefused, errSilent, true })
		f.expect(t, Pending, true)
		f.after(0, func() { f.view.Term, f.view.Serving = f.view.Term+1, false })
		if state, err := f.State(get(f, &f.view).Term); state != Pending || err != nil || f.Check() != nil {
			t.Errorf("state %s (%v), check %v", state, err, f.Check())
		}
	})
}

func TestReconcilerIgnoresACancelledCallAndDoesNotOverlapIt(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(time.Second, func() {
			f.hold()
			f.readErr, f.onRead = errSilent, func(ctx context.Context) { <-ctx.Done(); time.Sleep(time.Second) }
		})
		f.after(0, func() { f.view.Serving, f.onRead = false, nil })
		if reads, _ := f.after(time.Second/2, func() { f.view.Serving = true }); reads > 0 {
			t.Errorf("%d reads beside the cancelled one", reads)
		}
		if reads, _ := f.after(time.Second, func() {}); reads != 2 || f.Counts().Failures != 1 {
			t.Errorf("%d reads, %+v", reads, f.Counts())
		}
	})
}

func TestReconcilerDoesNotApplyAnAnswerToAnotherTarget(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		reads, _ := f.after(time.Minute, func() {
			f.hold()
			f.readErr, f.lag, f.onRead = errSilent, time.Second, func(context.Context) { f.Set(nil); time.Sleep(time.Second / 10) }
		})
		if reads != 1 || f.Counts() != (Counts{}) {
			t.Errorf("%d reads, %+v", reads, f.Counts())
		}
	})
}

func TestReconcilerDoesNotWatchTheGroupWithoutATarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		go New(Config{View: func() View { t.Error("it looks at the group"); return View{} }, Changed: func() <-chan struct{} { return nil }}).Run(t.Context())
		time.Sleep(time.Minute)
	})
}

func TestReconcilerWritesNothingAfterItsRoleWasInterrupted(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(time.Second, func() { f.hold(); f.onWrite = func(ctx context.Context) { <-ctx.Done(); time.Sleep(time.Second) } })
		f.after(0, func() { f.view.Serving, f.readErr, f.onWrite = false, errSilent, nil })
		if _, writes := f.after(time.Minute, func() { f.view.Serving = true }); writes != 1 {
			t.Errorf("%d writes, want only the cancelled one", writes)
		}
	})
}

func TestReconcilerReadsFastAfterAGapInItsLease(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(5*time.Minute, f.hold)
		f.after(0, func() { f.view.Serving = false })
		if reads, _ := f.after(5*time.Second, func() { f.view.Serving = true }); reads != 3 {
			t.Errorf("%d reads", reads)
		}
	})
}

func TestReconcilerCountsAndRetriesFailedCalls(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		for range 2 {
			f.after(2*time.Second, func() { f.view.Term, f.readErr = f.view.Term+1, nil })
			f.after(29*time.Second, func() { f.readErr = errSilent })
			if reads, _ := f.after(15*time.Second, func() {}); reads != 4 || !errors.Is(f.Access().Err, errSilent) {
				t.Errorf("a standby: %d reads, %+v", reads, f.Access())
			}
		}
		f.after(time.Second, f.hold)
		f.after(2*time.Second, func() { f.readErr, f.writeErr = nil, ErrRefused })
		if got := f.Counts(); got != (Counts{Claims: 1, Failures: 10}) {
			t.Errorf("got %+v", got)
		}
	})
}

func TestConfirmationLastsUntilAnotherHostMayHaveHeld(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(time.Minute, f.hold)
		f.after(time.Minute, func() { f.hold(); f.readErr, f.others = ErrRefused, true })
		f.expect(t, Unknown, false)
		f.after(time.Minute, func() { f.hold(); f.hold() })
		f.expect(t, Pending, true)
	})
}

func TestConfirmationIsResumedOnlyForTheSameTarget(t *testing.T) {
	for iface, want := range map[string]State{"": Unknown, "eth1": Pending} {
		var kept Confirmation
		reconciling(t, func(_ *testing.T, f *fake) {
			if f.after(time.Minute, func() { f.hold(); f.readErr = errSilent }); f.Confirmation() != (Confirmation{}) {
				t.Error("a confirmation that the provider has not given")
			}
			f.after(time.Minute, func() { f.readErr = nil })
			kept = f.Confirmation()
		})
		reconciling(t, func(t *testing.T, f *fake) {
			f.Set(&Target{Interval: 30 * time.Second, Timeout: 2 * time.Minute, Interface: iface})
			f.Resume(kept)
			f.after(time.Minute, func() { f.hold(); f.hold(); f.readErr, f.others = ErrRefused, true })
			f.expect(t, want, want == Pending)
		})
	}
}

func TestHolderIsConfirmedAfterAReloadWasUndoneAtOnce(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.after(time.Minute, func() { f.view.Term, f.view.Serving = 7, true })
		first := *f.target
		other := first
		other.Addresses = []netip.Addr{netip.MustParseAddr("192.0.2.1")}
		f.after(time.Second, func() { f.lag = 2 * time.Second }) // so that it sees neither change before both are made
		f.Set(&other)
		f.Set(&first)
		f.after(time.Minute, func() { f.lag = 0 })
		f.expect(t, Confirmed, false)
	})
}

func TestReconcilerBeginsWhenAReloadAddsATarget(t *testing.T) {
	reconciling(t, func(t *testing.T, f *fake) {
		f.Set(nil)
		f.after(time.Minute, func() {})
		set := func() { go f.Set(&Target{Interval: 30 * time.Second, Timeout: 2 * time.Minute}) }
		if reads, _ := f.after(time.Minute, set); reads == 0 {
			t.Error("the provider is not asked")
		}
	})
}
