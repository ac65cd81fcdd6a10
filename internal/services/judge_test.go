package services

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/services/systemd"
)

// judged returns the verdict after a history. A word of it is a state such as inactive or activating/start, an event, or a pause.
func judged(s Service, history string) Verdict {
	j, now, around, restarts := judge{Service: s}, time.Unix(0, 0), situation{}, uint32(0)
	for word := range strings.FieldsSeq(history) {
		pause, err := time.ParseDuration(word)
		switch active, job, _ := strings.Cut(word, "/"); {
		case err == nil:
			now = now.Add(pause)
		case word == "crash":
			restarts++
			continue
		case word == "command":
			restarts = 0
			continue
		case word == "upgrade" || word == "upgraded":
			around.upgrading = word == "upgrade"
		case word == "shutdown":
			around.shuttingDown = true
		case word == "silent":
			j.note(Observation{}, errors.New("no answer"), now)
		case word == "absent":
			j.note(Observation{}, systemd.ErrAbsent, now)
		default:
			j.note(observeUnit(s.Unit, systemd.State{Active: active, Job: job, Restarts: restarts}), nil, now)
		}
		j.update(around, now)
	}
	return j.Verdict
}

func TestJudgeTellsWhatBecomesOfAUnit(t *testing.T) {
	const abandoned = "active upgrade inactive upgraded "
	loop := "active " + strings.Repeat("crash active ", maxCrashes)
	for history, want := range map[string]Phase{
		"activating/start":                                                  Down,
		"inactive shutdown":                                                 Down,
		"active absent":                                                     Down,
		"active activating/start silent 89s":                                Restarting,
		"active silent 90s absent":                                          Down,
		"active silent 89s":                                                 Up,
		"active silent 1m silent 1h":                                        Up,
		"active activating/start silent 1m silent 30s":                      Down,
		"active silent 1m active silent 1m":                                 Up,
		"active silent 1m active activating/start silent 1m":                Restarting,
		"crash crash crash crash crash active":                              Up,
		loop + "59s":                                                        Down,
		loop + "failed command active":                                      Up,
		loop + "1m":                                                         Up,
		"active activating 10s":                                             Down,
		"active activating activating/start 1h":                             Restarting,
		"crash crash active crash activating/start 1h":                      Restarting,
		"active activating active deactivating/restart 1m":                  Restarting,
		"active crash activating/start 1h":                                  Restarting,
		"active crash activating/start 10s crash activating/start":          Down,
		"active deactivating/restart activating/start 1h":                   Restarting,
		"active deactivating/restart 4m":                                    Down,
		"active activating active activating/start 10s":                     Restarting,
		"active activating upgrade inactive":                                Down,
		"active upgrade failed":                                             Down,
		"active upgrade inactive failed":                                    Down,
		"active upgrade inactive upgraded":                                  Abandoned,
		"active upgrade deactivating/stop upgraded":                         Restarting,
		"active upgrade deactivating/stop upgraded failed":                  Abandoned,
		"active upgrade inactive activating/start deactivating/stop failed": Restarting,
		"active upgrade deactivating/stop inactive activating/start failed": Down,
		"active upgrade deactivating/stop inactive failed":                  Down,
		"active upgrade deactivating/stop failed failed":                    Restarting,
		"active deactivating/stop failed":                                   Down,
		"active upgrade inactive active upgraded inactive":                  Down,
		abandoned + "1h":                                                    Abandoned,
		abandoned + "activating/start":                                      Restarting,
		abandoned + "activating/start active":                               Up,
	} {
		if got := judged(Default("a"), history); got.Phase != want {
			t.Errorf("%s: phase %d (%s), want %d", history, got.Phase, got.Reason, want)
		}
	}
}

func TestJudgeKeepsToTheLimitsThatTheFileSets(t *testing.T) {
	start := Default("a")
	start.StartTimeout = time.Minute
	restart := Default("a")
	restart.RestartIsLimited = true
	for _, test := range []struct {
		Service
		history string
		want    Phase
	}{
		{restart, "active crash activating/start 10s", Down},
		{restart, "active deactivating/restart activating/start 1h", Restarting},
		{start, "active crash activating/start 69s", Restarting},
		{start, "active crash activating/start 70s", Down},
		{start, "active deactivating/restart activating/start 3m", Down},
	} {
		if got := judged(test.Service, test.history); got.Phase != test.want {
			t.Errorf("%+v: phase %d (%s)", test, got.Phase, got.Reason)
		}
	}
}

func TestJudgeGivesTheReason(t *testing.T) {
	strict := Default("a")
	strict.RestartTimeout = 0
	for history, want := range map[string]string{
		"active crash active":         "crashing: systemd has restarted it once",
		"active activating":           "activating",
		"active deactivating/restart": "restarting",
		"active upgrade inactive":     "stopped for a package upgrade",
	} {
		if got := judged(strict, history); got.Reason != want {
			t.Errorf("%s: %q, want %q", history, got.Reason, want)
		}
	}
}

func TestJudgeQuotesTheErrorOfACrashingUnit(t *testing.T) {
	j := judge{Service: Default("a")}
	for _, s := range []systemd.State{{Active: "active"}, {Active: "active", Restarts: maxCrashes, Words: "no such option"}} {
		j.note(observeUnit("a", s), nil, time.Now())
		j.update(situation{}, time.Now())
	}
	if !strings.HasSuffix(j.Reason, "5 times: no such option") {
		t.Error(j.Reason)
	}
}

func TestJudgeExcusesNoStopOfAnUpgradeThatLeavesProcesses(t *testing.T) {
	j := judge{Service: Default("a")}
	for _, s := range []systemd.State{{Active: "active"}, {Active: "deactivating", Job: "stop"}, {Active: "failed", Remains: systemd.Remains{Process: 7}}} {
		j.note(observeUnit("a", s), nil, time.Now())
		j.update(situation{upgrading: true}, time.Now())
	}
	if j.Phase != Down {
		t.Errorf("got %+v", j.Verdict)
	}
}

func TestUnitWithoutItsDaemonIsAWarning(t *testing.T) {
	if o := observeUnit("a", systemd.State{Active: "active", Emptied: true}); !o.runs() || o.Warning.Subject != "a" {
		t.Errorf("got %+v", o)
	}
}

func TestJudgeDoesNotCallAUnitStoppedAfterALongSilence(t *testing.T) {
	if got := judged(Default("a"), "inactive silent 90s"); got.State.isInactive() {
		t.Errorf("got %+v", got)
	}
}
