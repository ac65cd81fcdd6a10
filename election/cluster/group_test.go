package cluster

import (
	"reflect"
	"testing"
)

func TestAGroupIsFoundedOnce(t *testing.T) {
	first, second := GroupInfo{ID: "a", Name: "web", Founders: []Founder{{"1", "x"}}}, GroupInfo{ID: "b", Name: "web"}
	s := State{}.Apply(Command{Group: &first}).Apply(Command{Group: &second})
	if !reflect.DeepEqual(s.Groups, []GroupInfo{first}) {
		t.Errorf("the groups are %v", s.Groups)
	}
}

func TestAGroupWaitsForMembersThatKnowNoGroups(t *testing.T) {
	with := func(groups ...[]string) State {
		s := State{Groups: []GroupInfo{{ID: "a", Name: "db"}}}
		for i, g := range groups {
			s.Members = append(s.Members, Member{ID: string(rune('a' + i)), Groups: g})
		}
		return s
	}
	for name, c := range map[string]struct {
		state State
		want  []string
	}{
		"some are new":      {with([]string{"web", "db"}, []string{}, []string{"web", "mail"}), []string{"mail", "web"}},
		"one has no groups": {with([]string{"web"}, nil), []string{"web"}},
		"all are founded":   {with([]string{"db"}), []string{}},
	} {
		if got := c.state.Unfounded(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
