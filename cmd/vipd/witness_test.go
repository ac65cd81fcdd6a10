package main

import (
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

func TestTheWitnessIsSaidToVoteOnlyIfAHostReachesIt(t *testing.T) {
	views := func(a, b control.Witness) []control.WitnessView {
		a.URL, b.URL, a.Voter, b.Voter = "vipd://w/shop", "vipd://w/shop", true, true
		return []control.WitnessView{{Name: "vm1", Witness: a}, {Name: "vm2", Witness: b}, {Name: "vm3", Missing: "it is off"}}
	}
	away, lost := control.Witness{Trouble: "no answer"}, control.Witness{Trouble: "it is gone", Lost: true}
	for want, said := range map[string][]control.WitnessView{
		"votes":           views(control.Witness{}, away),
		"CAN'T VOTE NOW":  views(away, away),
		"IS LOST":         views(lost, control.Witness{}),
		"has no vote yet": {{Name: "vm1", URL: "vipd://w/shop"}},
	} {
		if got, _, _ := strings.Cut(witnessText(said, time.Now()), "\n"); got != "the witness in vipd://w/shop "+want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
