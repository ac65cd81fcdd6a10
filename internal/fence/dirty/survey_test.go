package dirty

import (
	"context"
	"fmt"
	"testing"
	"time"
)

func TestSurveyJudgesAnotherHost(t *testing.T) {
	for name, c := range map[string]struct {
		before func(s *site)
		want   string
	}{
		"it has never run":       {func(s *site) { s.vm1.silent = true }, ""},
		"it has stopped":         {func(s *site) { s.vm1.tell("", serving()); s.vm1.tell("", clean()); s.vm1.silent = true }, ""},
		"it may start":           {func(s *site) { s.vm1.tell("", marked()) }, "vm1 stopping"},
		"it is stopping":         {func(s *site) { s.vm1.tell("", stopping()) }, "vm1 stopping"},
		"its stop has failed":    {func(s *site) { s.vm1.tell("", failed()) }, "vm1 failed: busy"},
		"it is silent":           {func(s *site) { s.vm1.tell("", serving()); s.vm1.silent = true }, "vm1 silent"},
		"it is silent, failed":   {func(s *site) { s.vm1.tell("", failed()); s.vm1.silent = true }, "vm1 silent: busy"},
		"it only acknowledges":   {func(s *site) { s.vm1.tell("", serving()); s.vm1.mute = true }, "vm1 mute"},
		"it was removed":         {func(s *site) { s.vm1.tell("", serving()); s.vm1.removed = true }, "vm1 silent"},
		"all were silent":        {func(s *site) { s.vm1.tell("", serving()); s.vm1.silent, s.outage = true, 5*time.Second }, "vm1 returning"},
		"its stop is unrecorded": {func(s *site) { s.vm1.tell("", failed()); s.vm1.in("").Report(clean()) }, ""},
		"it has no release": {func(s *site) {
			s.unreleased, s.vm1.silent = []Identity{s.vm1.identity()}, true
		}, "vm1 silent"},
		"it has no release, and a new process": {func(s *site) {
			s.unreleased = []Identity{s.vm1.identity()}
			s.vm1.tell("", hooksOnly(unprobed()))
		}, "vm1 stopping"},
		"it has no release, and has not probed": {func(s *site) {
			r := unprobed()
			s.unreleased, r.Service = []Identity{s.vm1.identity()}, Stopped
			s.vm1.tell("", r)
		}, "vm1 stopping"},
		"its member record has a failure": {func(s *site) { s.vm1.silent, s.vm1.stopFailure = true, tag+"busy" }, "vm1 silent: busy"},
		"a hook has failed on a standby":  {func(s *site) { s.vm1.silent, s.vm1.stopFailure = true, "the BACKUP hook failed" }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				c.before(s)
				s.vm2.finds("", marked(), c.want)
			})
		})
	}
}

func TestSurveyPutsTheMarkOnRecord(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm2.finds("", marked(), "")
		s.vm2.silent = true
		s.vm3.finds("", marked(), "vm2 silent")
		s.noLeader = true
		s.vm1.finds("", marked(), errDown.Error())
	})
}

func TestSurveyTellsADirtyHostThatItIsAwaited(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", stopping())
		before := s.vm1.in("").Awaited()
		s.vm2.finds("", marked(), "vm1 stopping")
		if after := s.vm1.in("").Awaited(); before || !after {
			t.Errorf("awaited before the survey: %t; after it: %t", before, after)
		}
	})
}

func TestSurveyWaitsForAnotherGroupOfThisHost(t *testing.T) {
	unlisted := stopping()
	unlisted.Listed = nil
	for name, old := range map[string]Report{"it lists the item": clean(), "it still runs the item": unlisted} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				s.vm2.tell("old", old)
				s.vm2.finds("", marked(), "vm2 serving")
				s.vm2.tell("old", clean())
				s.vm2.in("old").End()
				s.vm2.finds("", marked(), "")
			})
		})
	}
}

func TestSurveyReleasesAHolderThatHasStopped(t *testing.T) {
	inSite(t, func(s *site) {
		s.unreleased = []Identity{s.vm1.identity()}
		s.vm1.tell("", clean())
		s.vm2.finds("", marked(), "")
		if len(s.unreleased) > 0 {
			t.Error("the next holder would fence it once it is silent")
		}
	})
}

func TestSilentHostIsReturningWhileItsFenceIsDeferred(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent = true
		s.outage = 1500 * time.Millisecond
		s.vm2.finds("", marked(), "vm1 returning") // takes a second
		s.vm2.finds("", marked(), "vm1 silent")
	})
}

func TestRunningNamesASilentUnmanagedHostUntilItIsConfirmed(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.unmanaged = true
		s.vm1.silent = true
		s.vm2.tell("", clean())
		before, _ := s.vm2.in("").Running(s.t.Context(), time.Now())
		_, err := s.vm2.in("").Confirm(s.t.Context(), "vm1")
		after, _ := s.vm2.in("").Running(s.t.Context(), time.Now())
		if len(before) != 1 || before[0].Finding != Unmanaged || err != nil || len(after) > 0 {
			t.Errorf("%+v before the confirmation (%v), and %+v after it", before, err, after)
		}
	})
}

func TestSurveyWaitsForAnAnswerByWhatItKnows(t *testing.T) {
	for want, before := range map[time.Duration]func(*machine){
		briefAnswer: func(m *machine) { m.silent, m.absent = true, true },
		time.Second: func(m *machine) { m.silent = true },
		2 * detect:  func(m *machine) { m.mute = true },
		0:           func(m *machine) { m.removed = true },
	} {
		inSite(t, func(s *site) {
			s.vm1.tell("", serving())
			before(s.vm1)
			began := time.Now()
			s.vm2.in("").Report(marked())
			if _, err := s.vm2.in("").Survey(s.t.Context(), nil); err != nil || time.Since(began) != want {
				t.Errorf("took %v, want %v (%v)", time.Since(began), want, err)
			}
		})
	}
}

func TestStoppingHostGetsTheTimeOfAStop(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", stopping())
		if h := s.vm2.finds("", marked(), "vm1 stopping"); h[0].Limit != answerLimit+detect+stopTime {
			t.Errorf("got %v", h[0].Limit)
		}
	})
}

func TestPlainGroupMakesNoCallUntilAStopFails(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", plain(serving()))
		s.vm1.in("").Flush(s.t.Context())
		if s.vm2.finds("", plain(withOCF(marked())), ""); s.writes+s.vm2.questionsSent > 0 {
			t.Errorf("%d writes and %d questions", s.writes, s.vm2.questionsSent)
		}
		s.vm2.lags = true
		s.vm1.in("").Report(plain(failed()))
		s.vm1.in("").Flush(s.t.Context())
		s.vm1.silent = true
		s.vm2.finds("", plain(marked()), "vm1 silent: busy")
	})
}

func TestResourceIsAskedForOnEachRunningHost(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", unprobed())
		s.vm3.mute = true
		s.vm2.finds("", marked(), "")
		s.vm2.finds("", withOCF(marked()), "vm1 unverified, vm3 unverified")
		s.vm1.in("").Report(stopping())
		s.vm3.silent = true
		s.vm2.finds("", withOCF(marked()), "vm1 stopping")
		s.vm1.absent = true
		s.vm2.finds("", withOCF(marked()), "")
	})
}

func TestResourceIsRecognizedInAnotherGroup(t *testing.T) {
	other := func(m *machine) { m.addresses = []string{"192.0.2.2"} }
	for name, c := range map[string]struct {
		before func(s *site)
		want   string
	}{
		"by its name":     {func(s *site) { s.vm1.tell("old", serving()); other(s.vm2) }, "vm1 serving"},
		"while it stops":  {func(s *site) { s.vm1.tell("old", stopping()); other(s.vm2) }, "vm1 stopping"},
		"by its VIP":      {func(s *site) { s.vm1.tell("old", hooksOnly(stopping())); s.vm1.in("old").End() }, "vm1 stopping"},
		"another service": {func(s *site) { s.vm1.tell("old", hooksOnly(serving())); other(s.vm2) }, ""},
		"on its own hosts": {func(s *site) {
			s.vm1.hosts = []string{"vm1"}
			s.vm1.tell("old", serving())
			other(s.vm2)
			s.vm2.hosts = []string{"vm2"}
		}, ""},
		"on a host that has had both": {func(s *site) {
			s.vm1.tell("old", serving())
			s.vm1.hosts, s.vm2.hosts = []string{"vm1"}, []string{"vm2"}
			other(s.vm2)
		}, "vm1 serving"},
		"by the VIP that it had": {func(s *site) {
			s.vm1.tell("old", hooksOnly(stopping()))
			s.vm1.addresses = nil
			s.vm1.in("old").End()
		}, "vm1 stopping"},
	} {
		t.Run(name, func(t *testing.T) {
			inSite(t, func(s *site) {
				c.before(s)
				s.vm2.finds("new", marked(), c.want)
			})
		})
	}
}

func TestGroupsThatWaitForEachOtherRetryInTurn(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("a", marked())
		b, a := s.vm2.finds("b", marked(), "vm1 serving"), s.vm1.finds("a", marked(), "vm2 serving")
		if a[0].Limit >= b[0].Limit {
			t.Errorf("the pauses are %v and %v", a[0].Limit, b[0].Limit)
		}
	})
}

func TestRecordOfASilentHostCountsAlthoughItHasHeldSince(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.silent = true
		s.vm1.held = 4
		s.vm2.finds("", withOCF(marked()), "vm1 silent")
	})
}

func TestSuspectsAndFailuresNeedNoCall(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("", serving())
		s.vm1.tell("db", hooksOnly(clean()))
		if g := s.vm1.in(""); g.Suspects() || g.Failures() != nil {
			t.Error("the holder suspects itself")
		}
		s.vm3.addresses = []string{"192.0.2.9"}
		r := hooksOnly(stopping())
		r.Failure = "exit status 1"
		s.vm3.tell("gone", r)
		if s.vm1.in("").Suspects() || len(s.vm1.in("").Failures()) != 1 || s.vm1.in("db").Failures() != nil {
			t.Error("a group that does not run here must show in the default group, and block nothing")
		}
		s.vm3.tell("gone", hooksOnly(clean()))
		s.vm3.tell("", failed())
		for _, m := range []*machine{s.vm1, s.vm3} {
			if got := m.in("").Failures(); len(got) != 1 || got[0].Name != "vm3" || got[0].Failure != "busy" {
				t.Errorf("%s has %+v", m.Name, got)
			}
		}
		if !s.vm1.in("").Suspects() {
			t.Error("the holder does not notice a dirty standby")
		}
	})
}

func TestTaggedHasOnlyFailuresOfResources(t *testing.T) {
	if got := Tagged(failed().Items) + Tagged(withOCF(stopping()).Items); got != "" {
		t.Errorf("got %q", got)
	}
	if got := Tagged(withOCF(failed()).Items); got != "ocf: busy" || Untag(got) != "busy" {
		t.Errorf("got %q", got)
	}
}

func TestSurveyFailsWithoutCurrentKnowledge(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm2.stateErr = errDown
		s.vm2.finds("", marked(), errDown.Error())
		s.vm1.tell("", plain(failed()))
		ctx, cancel := context.WithCancel(s.t.Context())
		cancel()
		s.vm3.in("").Report(plain(marked()))
		if _, err := s.vm3.in("").Survey(ctx, nil); err == nil {
			t.Error("a cancelled survey counts")
		}
		s.vm3.finds("", plain(marked()), "vm1 failed: busy")
		s.vm3.in("").Fenced(s.vm1.ID)
		s.vm3.releaseErr = errDown
		s.vm3.finds("", plain(marked()), "vm1 failed: busy") // a group that needs no proof waits for no write
		s.vm3.finds("", marked(), "record a fence: "+errDown.Error())
		s.vm3.releaseErr = nil
		s.vm3.finds("", marked(), "")
	})
}

func TestSurveyIgnoresWhatIsNotItsResource(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.addresses = []string{"192.0.2.2"}
		s.vm1.tell("other", hooksOnly(serving()))
		s.vm1.tell("more", changed(unprobed(), func(r *Report) { r.Listed = []string{"log"} }))
		s.vm3.tell("", serving())
		s.vm3.tell("", clean())
		s.vm3.removed = true
		if s.vm2.finds("", withOCF(marked()), ""); s.vm2.questionsSent != 1 || s.releases > 0 {
			t.Errorf("%d questions and %d recorded releases", s.vm2.questionsSent, s.releases)
		}
		s.vm3.addresses = s.vm1.addresses
		s.vm3.tell("other", hooksOnly(serving()))
		s.vm2.finds("", withOCF(marked()), "")
	})
}

func TestRunningNamesEachHostThatMayRunTheService(t *testing.T) {
	inSite(t, func(s *site) {
		running := func(want string) {
			s.t.Helper()
			hosts, err := s.vm2.in("").Running(s.t.Context(), time.Now())
			got := ""
			for _, h := range hosts {
				got += fmt.Sprint(h.Name, map[Finding]string{Stopping: " stopping ", Failed: " failed ", Silent: " silent "}[h.Finding], h.Failure)
			}
			if got != want || err != nil {
				s.t.Errorf("got %q, %v; want %q", got, err, want)
			}
		}
		s.vm2.tell("", clean())
		running("")
		s.vm1.tell("", plain(stopping()))
		s.vm2.tell("", stopping())
		running("vm2 stopping vm1 stopping ")
		s.vm1.witness = true
		s.vm2.tell("", failed())
		running("vm2 failed busy")
		s.vm2.tell("", clean())
		s.vm3.tell("", serving())
		s.vm3.silent, s.vm3.witness = true, true
		running("vm3 silent ")
		s.vm2.tell("other", Report{Service: Stopped, Items: map[string]Item{"other": {State: MayRun}}})
		running("vm3 silent ")
		cancelled, cancel := context.WithCancel(s.t.Context())
		cancel()
		if _, err := s.vm2.in("").Running(cancelled, time.Now()); err == nil {
			s.t.Error("it answers although it could not ask")
		}
		s.noLeader = true
		if _, err := s.vm2.in("").Running(s.t.Context(), time.Now()); err == nil {
			s.t.Error("it answers without the log")
		}
	})
}

// vm2 has moved the disk from www to web and left www. vm1 still has its old file.
func TestItemIsRecognizedAfterItsGroupsHaveCeasedToShareAHost(t *testing.T) {
	for since, want := range map[time.Duration]bool{0: true, rolloutTime - time.Minute: true, rolloutTime: false} {
		for _, first := range []string{"www", "web"} {
			inSite(t, func(s *site) {
				s.vm1.hosts, s.vm2.hosts = []string{"vm1", "vm2"}, []string{"vm2"}
				s.vm2.addresses = []string{"192.0.2.2"}
				s.vm1.tell("www", clean())
				s.vm1.hosts = []string{"vm1"}
				time.Sleep(since)
				holder, second, group := s.vm1, s.vm2, "web"
				if first == "web" {
					holder, second, group = s.vm2, s.vm1, "www"
				}
				holder.tell(first, serving())
				second.tell(group, marked())
				if hosts, err := second.in(group).Survey(s.t.Context(), nil); err != nil || (len(hosts) == 1) != want {
					t.Errorf("%s starts first, after %s: the other finds %+v, %v", first, since, hosts, err)
				}
			})
		}
	}
}

func TestStandbyRemembersTheHostsOfItsGroup(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.hosts = []string{"vm1"}
		s.vm1.tell("www", clean())
		go s.vm1.keeper.Run(s.t.Context())
		for _, hosts := range [][]string{{"vm1", "vm2"}, {"vm1"}} {
			time.Sleep(time.Second)
			s.vm1.with(func() { s.vm1.hosts = hosts })
			time.Sleep(2 * scopeInterval)
		}
		if want, _ := s.vm1.in("www").want(); len(want.Hosts) != 2 {
			t.Errorf("the hosts are %v", want.Hosts)
		}
	})
}

func TestRunKeepsTheHostsOfItsBeginning(t *testing.T) {
	inSite(t, func(s *site) {
		s.vm1.tell("www", serving())
		s.vm1.hosts = []string{"vm1"}
		time.Sleep(2 * rolloutTime)
		if s.vm1.tell("www", serving()); len(s.vm1.keeper.ownRuns()[0].Hosts) != 3 {
			t.Errorf("it runs %+v", s.vm1.keeper.ownRuns())
		}
	})
}
