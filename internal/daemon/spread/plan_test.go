package spread

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPlanIsEvenWithTheFewestMoves(t *testing.T) {
	for seed := range uint64(300) {
		c := rand.New(rand.NewPCG(seed, 1))
		hosts := []string{"a", "b", "c", "d", "e"}[:2+c.IntN(4)]
		var groups []Group
		load := map[string]int{}
		for i := range c.IntN(33) {
			holder := hosts[c.IntN(1+c.IntN(len(hosts)))]
			groups = append(groups, Group{fmt.Sprint(i), holder, hosts})
			load[holder]++
		}
		gave, took := map[string]bool{}, map[string]bool{}
		for _, m := range Plan(groups) {
			load[m.From]--
			load[m.To]++
			if gave[m.From], took[m.To] = true, true; gave[m.To] || took[m.From] {
				t.Errorf("seed %d: a host both gives and takes in %+v", seed, m)
			}
		}
		for _, h := range hosts {
			if least := len(groups) / len(hosts); load[h] != least && load[h] != least+1 {
				t.Errorf("seed %d: the result is %v", seed, load)
			}
		}
	}
}

func TestPlanCountsAGroupThatCannotMove(t *testing.T) {
	got := Plan([]Group{{"pinned", "a", nil}, {"unheld", "", []string{"b"}}, {"free", "a", []string{"b"}}})
	if want := []Move{{"free", "a", "b", 2, 0}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestSuccessorsFillTheEmptierHostAndKeepTheirChoice(t *testing.T) {
	both, others := []string{"b", "c"}, []Group{{"x", "b", []string{"c"}}, {"y", "b", nil}}
	got := Successors([]Succession{{"1", both, "b"}, {"2", both, "gone"}, {"3", both, ""}, {"4", both, "c"}, {"alone", nil, "b"}}, others)
	if want := map[string]string{"1": "b", "2": "c", "3": "c", "4": "c"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
