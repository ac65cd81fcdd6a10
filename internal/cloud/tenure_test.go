package cloud

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var errSilent = errors.New("no answer")

// tenureAfter returns the tenure after a history, and whether the last read made a claim due. A word of the history is a read
// (here, away), a claim that is accepted, a failure of either such as read:refused, the next term, or a pause.
func tenureAfter(t *testing.T, history string) (ten *tenure, due bool) {
	ten = new(tenure)
	for word := range strings.FieldsSeq(history) {
		call, failure, _ := strings.Cut(word, ":")
		err := map[string]error{"refused": ErrRefused, "throttled": ErrThrottled, "silent": errSilent}[failure]
		switch call {
		case "here":
			ten.found()
		case "away":
			due = ten.missed()
		case "next":
			*ten = ten.in(ten.term + 1)
		case "read":
			ten.unanswered(err)
		case "claim":
			ten.claimed(err)
		default:
			pause, err := time.ParseDuration(word)
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(pause)
		}
	}
	return ten, due
}

func TestTenureHandsOverOnlyAfterLastingFailures(t *testing.T) {
	const refused, isolated, unconfirmed = "refused", "only other hosts", "has not confirmed"
	for history, want := range map[string]string{
		"away claim:refused claim:refused away claim read:refused": "",
		"1h":                                "",
		"away 1h":                           "",
		"away claim 119s":                   "",
		"away claim 1m away claim 1m":       unconfirmed,
		"away claim claim:refused 2m":       "",
		"away claim read:throttled away 2m": "",
		"away claim read:silent away 2m":    "",
		"read:refused claim read:refused read:refused read:refused": "",
		"read:refused claim away read:silent 70s":                   isolated,
		"read:silent 9s":                                                 "",
		"read:silent 5s read:silent 5s":                                  isolated,
		"read:silent read:throttled 1h":                                  "",
		"read:silent away 1h":                                            "",
		"away read:silent 69s":                                           "",
		"away read:silent 70s":                                           isolated,
		"away claim:silent 70s away":                                     isolated,
		"away claim:silent 70s away claim":                               "",
		"here read:silent 1h":                                            "",
		"here away read:silent 70s":                                      isolated,
		"read:refused read:refused":                                      "",
		"read:refused read:refused away read:refused":                    "",
		"here read:refused read:refused read:refused":                    "",
		"away claim:refused away claim:refused away claim:refused":       refused,
		"away claim:refused away claim:refused claim away claim:refused": "",
		"away claim:refused claim:refused claim:refused here":            "",
	} {
		synctest.Test(t, func(t *testing.T) {
			ten, _ := tenureAfter(t, history)
			err := ten.verdict(Settings{Interval: 30 * time.Second, Timeout: 2 * time.Minute}, true)
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", history, err, want)
			}
		})
	}
}

func TestTenureSlowsClaimsDownInAFightOrAfterAFailure(t *testing.T) {
	fight := strings.Repeat("away claim here ", 4)
	for history, want := range map[string]bool{
		"away claim here away":                             true,
		"away claim 9s away":                               false,
		"away claim 10s away":                              true,
		"away claim:refused 1s away":                       false,
		"away claim:refused 2s away":                       true,
		fight + "1s away":                                  false,
		fight + "2s away":                                  true,
		fight + "30s here away claim here away":            false,
		fight + "31s here away claim here away":            true,
		fight + "away claim 31s here away claim here away": false,
	} {
		synctest.Test(t, func(t *testing.T) {
			if _, due := tenureAfter(t, history); due != want {
				t.Errorf("%s: a claim is due: %t", history, due)
			}
		})
	}
}

func TestTenureStateAndPauseFollowTheLastAnswers(t *testing.T) {
	for history, want := range map[string]struct {
		state State
		err   error
		pause time.Duration
	}{
		"here 30s here":                {Confirmed, nil, time.Minute},
		"here 1h away":                 {Pending, nil, fastInterval},
		"here 1h away away here":       {Repaired, nil, fastInterval},
		"here away here 1m here":       {Confirmed, nil, time.Minute},
		"here next away":               {Confirmed, nil, fastInterval},
		"here 25s away 6s away":        {Pending, nil, fastInterval},
		"here away claim:refused":      {Pending, ErrRefused, fastInterval},
		"here 1h read:silent":          {Unknown, errSilent, time.Minute},
		"away claim:refused":           {Pending, ErrRefused, fastInterval},
		"read:silent away":             {Pending, nil, fastInterval},
		"read:silent read:silent":      {Pending, errSilent, 4 * time.Second},
		"read:silent away read:silent": {Pending, errSilent, fastInterval},
	} {
		synctest.Test(t, func(t *testing.T) {
			ten, _ := tenureAfter(t, history)
			state, err := ten.state()
			if pause := ten.pause(time.Now(), time.Minute); state != want.state || !errors.Is(err, want.err) || pause != want.pause {
				t.Errorf("%s: %s (%v), the next read after %v", history, state, err, pause)
			}
		})
	}
}
