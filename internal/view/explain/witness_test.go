package explain

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/events"
)

var midnight = time.Date(2026, 11, 23, 0, 0, 0, 0, time.UTC)

// notes returns events of vm1. Each line has the second, the message and its details.
func notes(lines ...string) control.Account {
	a := control.Account{Name: "vm1"}
	for i, line := range lines {
		var second float64
		when, rest, _ := strings.Cut(line, " ")
		_, _ = fmt.Sscan(when, &second)
		message, details, _ := strings.Cut(rest, " {")
		a.Events = append(a.Events, events.Event{
			Number: uint64(i + 1), Time: midnight.Add(time.Duration(second * float64(time.Second))),
			Kind: events.EventType(message).Kind().Name, Message: message, Details: []byte("{" + details),
		})
	}
	return a
}

func TestAHolderThatHadNeitherTheOtherHostNorTheStoreSaysSo(t *testing.T) {
	i := Incident{
		Change: control.Change{From: "vm1", To: "vm1", Term: 8, Reason: "a majority is in contact again"}, Detect: 500,
		Members: []control.Account{notes(
			`1 holder changed {"term": 7}`,
			`10 this host can't use the store of the witness {"reason": "no answer from w:7610"}`,
			`15 state changed {"state": "BACKUP", "previous": "MASTER"}`,
			`15 lease lost {"reason": "no answer from vm2 since 00:00:05.000 and witness since 00:00:07.500: look at the network"}`,
			`40 lease gained {"term": 8}`,
			`41 hook finished {"state": "MASTER"}`,
		)},
	}
	want := `vm1 held again at 2026-11-23 00:00:40: a majority is in contact again.
vm1 says: no answer from vm2 since 00:00:05.000 and witness since 00:00:07.500.
The move itself caused at most 26 s of downtime.
00:00:10.000 |  | vm1 | this host can't use the store of the witness: no answer from w:7610
00:00:15.000 | +5.0 s | vm1 | has lost the lease: no answer from vm2 since 00:00:05.000 and witness since 00:00:07.500
00:00:40.000 | +25 s | vm1 | acquires the lease and takes over the VIP
00:00:41.000 | +1.0 s | vm1 | the hook for MASTER has finished
ADVICE
GAPS
`
	if d := cmp.Diff(want, plain(i.Story(time.UTC))); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

// A write to the store that takes long costs the holder its lease for a moment, when the other host is lost.
func TestAHolderThatHadNoLeaseForAMomentSaysWhy(t *testing.T) {
	i := Incident{
		Change: control.Change{
			Time: midnight.Add(71 * time.Second), From: "vm1", To: "vm1", Term: 2, Again: true,
			Reason: "no answer from vm2 since 00:01:09.600: look at the network", Unheld: 1000, Measured: "exact",
		},
		Detect: 500,

		Members: []control.Account{notes(
			`1 lease gained {"term": 2}`,
			`30 handing over {"reason": "the holder was stopped"}`,
			`40 lease lost {"reason": "another time"}`,
			`41 lease gained {"term": 2}`,
			`70 lease lost {"reason": "no answer from vm2 since 00:01:09.600"}`,
			`71 lease gained {"term": 2}`,
			`72 hook finished {"state": "MASTER"}`,
		)},
	}
	want := []string{
		"vm1 held again at 2026-11-23 00:01:11. It had lost the VIP: no answer from vm2 since 00:01:09.600.",
		"The move itself caused at most 2.0 s of downtime.",
	}
	if rows := i.Story(time.UTC).Noticed; len(rows) != 3 {
		t.Errorf("got %q, want what belongs to the last loss", rows)
	}
	if d := cmp.Diff(want, i.Story(time.UTC).Headline); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestAnElectionThatWaitedForTheWitnessSaysSo(t *testing.T) {
	i := Incident{
		Change: control.Change{From: "vm2", To: "vm1", Term: 8}, Detect: 500,
		Members: []control.Account{notes(
			`1 raft: heartbeat timeout reached, starting election {}`,
			`2 this host waits for the vote of the witness {"reason": "it is promised to vm2"}`,
			`11 lease gained {"term": 8}`,
		)},
	}
	want := []string{"The election took 10 s, since vm1 had to wait for the vote of the witness: it is promised to vm2."}
	if d := cmp.Diff(want, i.Story(time.UTC).Advice); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

func TestATakeoverInAPairIsNoSlowElection(t *testing.T) {
	i := Incident{
		Change: control.Change{From: "vm2", To: "vm1", Term: 8}, Detect: 500,
		Members: []control.Account{notes(
			`1 raft: heartbeat timeout reached, starting election {}`,
			`10 this host takes over without the other {"reason": "vm2 was silent, and was switched off"}`,
			`11 lease gained {"term": 8}`,
		)},
	}
	want := []string{"vm1 waited 10 s for the evidence that the mode of its pair needs: vm2 was silent, and was switched off."}
	if d := cmp.Diff(want, i.Story(time.UTC).Advice); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}
