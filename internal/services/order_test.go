package services

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
)

func TestReloadRestartsAllAfterTheFirstDifference(t *testing.T) {
	for reloads, want := range map[string]string{
		"a b c":          "start c",
		"a":              "stop b",
		"b":              "stop b, stop a, start b",
		"a c b":          "stop b, start c, start b",
		"b a":            "stop b, stop a, start b, start a",
		"a c; d":         "stop b, stop a, start d",
		"a c; a c b":     "stop b, start c, start b",
		"b; a b":         "",
		"a elsewhere; a": "stop b",
	} {
		simulate(t, func(f *fixture) {
			f.hold()
			synctest.Wait()
			for words := range strings.SplitSeq(reloads, ";") {
				f.m.Set(list(strings.Fields(words)...), nil)
			}
			f.m.Wake()
			if failure, _ := f.failure(time.Minute); failure != "" {
				f.Errorf("%s: the check says %q", reloads, failure)
			}
			got := strings.NewReplacer("stop c, ", "", ", stop elsewhere", "").Replace(strings.Join(f.jobs, ", ")) // these never ran
			if got != want {
				f.Errorf("%s: %s, want %s", reloads, got, want)
			}
		})
	}
}

func TestReloadExcusesTheHolderChecksWhileItRestartsUnits(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.hold()
		f.Slow("b", time.Minute)
		f.set("a")
		if time.Sleep(time.Second); time.Since(f.m.Restarted(f.Context())) != 0 {
			f.Error("the stop of a removed unit explains no failure")
		}
	})
}

func TestReloadCountsAsARestartOnlyIfItStopsAndStartsItems(t *testing.T) {
	for reloads, want := range map[string]int{
		"a b":          0,
		"a":            0,
		"a b c":        0,
		"b":            1,
		"a c":          1,
		"a; a c":       0, // the stop belongs to the first reload
		"a b c; a b d": 0, // c has never started
	} {
		simulate(t, func(f *fixture) {
			f.must(f.m.Start(f.Context()))
			for words := range strings.SplitSeq(reloads, ";") {
				f.m.Set(list(strings.Fields(words)...), nil)
			}
			if got := f.m.restartingReloads(); got != want {
				f.Errorf("%s: %d restarts, want %d", reloads, got, want)
			}
		})
	}
}

func TestReloadRestartsTheItemsAfterAMovedOne(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.hold()
		f.m.Set(list("b"), list("a"))
		f.m.Wake()
		f.wantJobs("stop b", "start b")
	})
}

func TestReloadDuringAStartStartsNoRemovedUnit(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.Slow("a", time.Second)
		time.AfterFunc(time.Second/2, func() { f.set("a", "c") })
		f.must(f.m.Start(f.Context()))
		f.wantJobs("start a", "stop b", "start c")
	})
}

func TestReloadStartsNothingAfterAFailedStop(t *testing.T) {
	withResources(t, disks("a:/1"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		go r.Supervise(r.Context())
		r.agents.Break("stop", 1)
		r.Set(disks("a:/new"), nil)
		r.expect(r.Start(r.Context()), "a did not stop")
		time.Sleep(time.Minute)
		if r.expect(r.Check("a"), "a did not stop"); fmt.Sprint(r.agents.Running()) != "[a:/1]" {
			r.Errorf("%v run", r.agents.Running())
		}
		r.agents.Break("stop", ocftest.None)
		time.Sleep(time.Minute)
		if r.expect(r.Check("a"), ""); fmt.Sprint(r.agents.Running()) != "[a:/new]" {
			r.Errorf("%v run", r.agents.Running())
		}
	})
}

func TestFailedStopLeavesTheEarlierItemsRunning(t *testing.T) {
	for _, reload := range []string{"a b", "b", "a", "", "b a"} {
		simulate(t, func(f *fixture) {
			f.failStop(failedUnmount)
			f.set(strings.Fields(reload)...)
			if time.Sleep(time.Minute); f.m.Stop(f.Context()) == nil || !f.Peek("a").Running() || f.m.Items()["a"] != (dirty.Item{State: dirty.MayRun}) {
				f.Errorf("%q: a is %s: %v", reload, f.Peek("a"), f.m.Items())
			}
			f.Clean("b")
			if time.Sleep(time.Minute); !f.m.Stopped() || f.Peek("a").Running() {
				f.Errorf("%q: a is %s: %v", reload, f.Peek("a"), f.m.Items())
			}
		})
	}
}

func TestStandbyStopsAUnitOnlyAfterALaterOneThatIsStopping(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.Start(f.Context()))
		f.Slow("b", 3*time.Minute)
		if f.m.Stop(f.Context()) == nil {
			f.Error("the stop has succeeded")
		}
		f.wantJobs("start a", "start b", "stop b")
		time.Sleep(time.Minute)
		f.wantJobs("stop a")
		f.wantCodes()
	})
}

func TestNewDaemonStopsTheRecordedItemsInTheOrderOfTheirStart(t *testing.T) {
	withResources(t, disks("a:/1", "b:/2"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.crash()
		r.boot(disks("b:/2"))
		r.expect(r.Stop(r.Context()), "")
		r.calls("start a:/1", "start b:/2", "stop b:/2", "stop a:/1")
	})
}

func TestFailedStopInAReloadFailsOnlyTheChecksOfWaitingUnits(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.hold()
		f.Leave("b", failedUnmount)
		f.set("a")
		if time.Sleep(time.Minute); time.Since(f.m.Restarted(f.Context())) == 0 {
			f.Error("the failed stop excuses the other checks")
		}
		if f.set("a", "c"); f.m.Check("a") != nil || f.m.Check("c") == nil {
			f.Errorf("the checks say %v and %v", f.m.Check("a"), f.m.Check("c"))
		}
	})
}

func TestReloadJustBeforeAStartIsObeyed(t *testing.T) {
	for reload, want := range map[string][]string{"c": {"stop slow", "start c"}, "elsewhere": {"start c"}} {
		simulate(t, func(f *fixture) {
			f.standBy()
			f.must(f.m.Start(f.Context()))
			f.set()
			f.wantJobs("start a", "start b", "stop b", "stop a")
			f.m.Set(list("slow"), nil)
			time.AfterFunc(time.Millisecond, func() { f.m.Set(list("c"), map[string][]Service{"elsewhere": list("slow")}[reload]) })
			f.must(f.m.Start(f.Context()))
			f.wantJobs(want...)
		})
	}
}

func TestReloadDuringAStopIsPartOfIt(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.must(f.m.Start(f.Context()))
		f.Leave("c", failedUnmount)
		f.Queue("c", true)
		time.AfterFunc(time.Millisecond, func() { f.m.Set(list("a", "b", "c"), nil); f.m.Set(list("a", "b"), nil) })
		if f.m.Stop(f.Context()) == nil {
			f.Error("the stop has succeeded")
		}
	})
}

func TestReloadKeepsTheRecordsInTheOrderOfTheStart(t *testing.T) {
	withResources(t, disks("a:/1", "b:/2"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		synctest.Wait()
		r.Set(disks("b:/2", "a:/1"), nil)
		if records := r.agents.Load(); len(records) != 2 || records[0].Resource.Name != "a" {
			r.Errorf("the records are %v", records)
		}
	})
}

func TestReloadJustBeforeAStartHasItsStopsComeFirst(t *testing.T) {
	simulate(t, func(f *fixture) {
		f.set()
		f.wantJobs("stop b", "stop a")
		f.m.Set(list("slow", "c"), nil)
		time.AfterFunc(time.Millisecond, func() { f.m.Set(list("slow"), nil) })
		f.must(f.m.Start(f.Context()))
		f.wantJobs("stop c", "start slow")
	})
}

func TestNewDaemonRecordsTheItemsInTheOrderOfItsList(t *testing.T) {
	withResources(t, disks("b:/2"), func(r *resourceRig) {
		r.expect(r.Start(r.Context()), "")
		r.crash()
		r.boot(disks("a:/1", "b:/2"))
		if r.expect(r.Start(r.Context()), ""); r.agents.Load()[0].Resource.Name != "a" {
			r.Errorf("the records are %v", r.agents.Load())
		}
	})
}
