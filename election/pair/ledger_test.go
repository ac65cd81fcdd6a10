package pair

import (
	"encoding/json"
	"testing"
	"time"
)

func first(t *testing.T) Ledger {
	t.Helper()
	l, ok := New([]string{"b", Confirm.VoterID("1"), "a"})
	if !ok || l.Hosts != [2]string{"a", "b"} || ModeOf(l.Voter) != Confirm {
		t.Fatalf("the first ledger is %+v", l)
	}
	return l
}

func TestLedgerIsOnlyForTwoHostsAndACastingVote(t *testing.T) {
	vote := Fence.VoterID("1")
	for _, voters := range [][]string{nil, {"a", vote}, {"a", "b"}, {"a", "b", "c"}, {"a", "b", "store-1"}, {"a", "b", "c", vote}} {
		if l, ok := New(voters); ok || l.SamePair(l) {
			t.Errorf("%q are a pair", voters)
		}
	}
	l := first(t)
	for _, voters := range [][]string{{"a", "c", l.Voter}, {"a", "b", vote}} {
		if other, _ := New(voters); l.SamePair(other) || l.Agrees(other) {
			t.Errorf("%q are the same pair", voters)
		}
	}
}

func TestLedgerKeepsTheLatestMove(t *testing.T) {
	l := first(t)
	given := l.Give("web", 3, Position{3, 9})
	back := given.Give("web", 2, Position{2, 7}) // by a host that had not caught up
	if l.Vote("web").Keeper != "a" || given.Vote("web") != (Vote{1, "b", 3, Position{3, 9}}) || back.Vote("web") != (Vote{2, "a", 3, Position{3, 9}}) {
		t.Errorf("the votes are %+v, %+v and %+v", l.Vote("web"), given.Vote("web"), back.Vote("web"))
	}
	if !l.Merge(given).Agrees(given) || !back.Merge(given).Agrees(back) || given.Agrees(back) || given.Vote("").Keeper != "a" {
		t.Error("an older move wins, or another group has moved")
	}
	if both := given.Merge(l.Give("db", 1, Position{1, 1})); both.Vote("web").Keeper != "b" || both.Vote("db").Keeper != "b" {
		t.Errorf("the moves of two groups give %+v", both)
	}
	unmoved := l.TakeOver("a", map[string]Log{"": {Term: 2, Leading: true}}, time.Unix(0, 0))
	if l.TakeOver("a", nil, time.Unix(0, 0)).Agrees(l) || l.Merge(Ledger{Votes: unmoved.Votes}).Votes != nil {
		t.Error("a takeover makes no difference, or a vote that has not moved does")
	}
}

func TestLedgerOrdersTakeovers(t *testing.T) {
	l, now := first(t).Give("", 3, Position{3, 9}), time.Unix(1000, 0)
	logs := map[string]Log{"": {Last: Position{3, 9}, Term: 3}, "web": {Last: Position{5, 2}, Term: 5, Leading: true}}
	a, b, later := l.TakeOver("a", logs, now), l.TakeOver("b", logs, now), l.TakeOver("b", logs, now.Add(2*time.Second))
	if a.Vote("") != (Vote{Keeper: "a", Term: 1001}) || b.Vote("new").Keeper != "b" || b.Vote("web") != (Vote{Keeper: "b", Term: 5}) {
		t.Errorf("after the takeovers: %+v and %+v", a, b)
	}
	for _, c := range [][2]Ledger{{l, a}, {l, b}, {b, a}, {a, later}} {
		loser, winner := c[0], c[1]
		adopted := loser.Merge(winner)
		if !loser.LosesTo(winner) || winner.LosesTo(loser) || winner.LosesTo(winner) || !adopted.Agrees(winner) || adopted.Forks != nil {
			t.Errorf("%+v does not yield to %+v", loser, winner)
		}
		if kept := winner.Merge(loser); !kept.Agrees(winner) || kept.Forks == nil || winner.Merge(adopted).Forks != nil {
			t.Errorf("%+v does not keep its forks until it is adopted", winner)
		}
	}
	logs[""] = Log{Last: Position{1001, 20}, Term: 1001}
	if again := a.TakeOver("a", logs, time.Unix(-5, 0)); again.Takeover.Term != 1003 || again.Forks[""] != a.Forks[""] {
		t.Errorf("a second takeover, with a wrong clock: %+v", again)
	}
}

func TestLedgerGivesSimultaneousTakeoversDifferentTerms(t *testing.T) {
	for now := int64(1000); now < 1002; now++ {
		a, b := first(t).TakeOver("a", nil, time.Unix(now, 0)), first(t).TakeOver("b", nil, time.Unix(now, 0))
		if a.Takeover.Term+b.Takeover.Term != uint64(2*now+1) || a.Takeover.Term%2 != 1 {
			t.Errorf("at %d the terms are %d and %d", now, a.Takeover.Term, b.Takeover.Term)
		}
	}
}

func TestLedgerFindsDivergedLogs(t *testing.T) {
	l := first(t)
	at := func(by string, p Position, now int64) Ledger {
		return l.TakeOver(by, map[string]Log{"": {Last: p, Term: p.Term}}, time.Unix(now, 0))
	}
	winner := at("b", Position{3, 9}, 1000)
	for name, c := range map[string]struct {
		loser Ledger
		group string
		last  Position
		after uint64 // 0 if it has not diverged
	}{
		"the same log":                   {l, "", Position{3, 9}, 0},
		"a shorter log":                  {l, "", Position{3, 8}, 0},
		"a longer log":                   {l, "", Position{3, 10}, 9},
		"a later term":                   {l, "", Position{4, 8}, 9},
		"the winner's entries":           {l, "", Position{1000, 12}, 0},
		"an unknown group":               {l, "web", Position{3, 10}, 0},
		"its own, of an unknown group":   {l.TakeOver("a", map[string]Log{"web": {Last: Position{3, 5}}}, time.Unix(999, 0)), "web", Position{1000, 7}, 5},
		"its own takeover":               {at("a", Position{3, 12}, 999), "", Position{1000, 14}, 9},
		"its own, from a shorter log":    {at("a", Position{3, 5}, 999), "", Position{1000, 7}, 5},
		"its own, without an election":   {at("a", Position{3, 5}, 999), "", Position{3, 5}, 0},
		"its own, from the winner's log": {at("a", Position{3, 9}, 999), "", Position{3, 9}, 0},
	} {
		if after, diverged := c.loser.Diverged(winner, c.group, c.last); diverged != (c.after != 0) || diverged && after != c.after {
			t.Errorf("%s: diverged %t after %d", name, diverged, after)
		}
	}
}

func TestLedgerKeepsItsStoredFormat(t *testing.T) {
	const stored = `{"voter":"store-pair-confirm-1","hosts":["a","b"],"takeover":{"term":1000,"by":"b"},` +
		`"votes":{"":{"moves":1,"keeper":"a","term":1002,"log":{"term":1002,"index":12}}},"forks":{"":{"log":{"term":3,"index":9},"term":1000}}}`
	l := first(t).TakeOver("b", map[string]Log{"": {Last: Position{3, 9}, Term: 3}}, time.Unix(1000, 0)).Give("", 1002, Position{1002, 12})
	if b, err := json.Marshal(l); err != nil || string(b) != stored {
		t.Errorf("%s, %v", b, err)
	}
}
