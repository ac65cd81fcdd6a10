package pair

import (
	"testing"
	"time"
)

func TestLeadLetsTheClockOrderTakeovers(t *testing.T) {
	const reached = 1500
	met := time.Unix(1000, 0)
	logs := map[string]Log{"": {Term: reached}}
	l := first(t)
	l.Lead = l.NeededLead(reached, met)
	for _, host := range l.Hosts {
		earlier := l.TakeOver(host, logs, met.Add(time.Second))
		later := l.TakeOver(l.Other(host), logs, met.Add(3*time.Second))
		if !earlier.LosesTo(later) {
			t.Errorf("%+v is followed by %+v", earlier.Takeover, later.Takeover)
		}
	}
}

func TestLeadCoversOnlyWhatTheClockLacks(t *testing.T) {
	for name, c := range map[string]struct {
		takeover, reached uint64
		now               int64
		want              uint64
	}{
		"terms behind the clock": {reached: 7, now: 1000, want: 0},
		"a restore":              {reached: 1500, now: 1000, want: 500 + missedTerms},
		"an unused takeover":     {takeover: 1000, reached: 7, now: 1000, want: missedTerms},
		"the longest lead":       {reached: 2000 - missedTerms, now: 1000, want: 1000},
		"a clock that is unset":  {reached: 1500, now: 30, want: 0},
	} {
		l := Ledger{Takeover: Takeover{Term: c.takeover}}
		if got := l.NeededLead(c.reached, time.Unix(c.now, 0)); got != c.want {
			t.Errorf("%s: the lead is %d, want %d", name, got, c.want)
		}
	}
}

func TestTakeoverAddsItsMarginOncePerMeeting(t *testing.T) {
	var never time.Time
	logs := map[string]Log{"": {Term: 101}}
	own := first(t).TakeOver("a", logs, never)
	adopted := own.Merge(own)
	for name, c := range map[string]struct {
		next Ledger
		step uint64
	}{
		"again":           {own.TakeOver("a", logs, never), 2},
		"after a meeting": {adopted.TakeOver("a", logs, never), missedTerms},
		"above the peer":  {own.TakeOver("b", logs, never), missedTerms + 1},
	} {
		if step := c.next.Takeover.Term - own.Takeover.Term; step != c.step {
			t.Errorf("%s: the term rises by %d, want %d", name, step, c.step)
		}
	}
}

func TestElectionTermsOfHostsThatHaveBothTakenOverDiffer(t *testing.T) {
	logs := map[string]Log{"": {Term: 7}}
	a := first(t).TakeOver("a", logs, time.Unix(1000, 0))
	b := first(t).TakeOver("b", logs, time.Unix(1000, 0))
	for above := uint64(1000); above < 1004; above++ {
		if a.ElectionTerm("a", above) == b.ElectionTerm("b", above) {
			t.Errorf("above %d, both are elected in %d", above, a.ElectionTerm("a", above))
		}
		if adopted := a.Merge(a); adopted.ElectionTerm("a", above) != above+1 {
			t.Errorf("after the meeting, the term after %d is skipped", above)
		}
	}
	if got := a.ElectionTerm("a", a.Takeover.Term); got != a.Takeover.Term+1 {
		t.Errorf("the takeover in %d is followed by an election in %d", a.Takeover.Term, got)
	}
}
