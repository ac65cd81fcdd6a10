package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/vipd/vipd/election/trust"
)

func TestWhoHasBegunToJoinLosesThatWithTheToken(t *testing.T) {
	for name, end := range map[string]func(s State) State{
		"revoked": func(s State) State { return s.Apply(Command{Revoke: "t"}) },
		"rotated": func(s State) State {
			next, err := s.Authority.Next("c", time.Now())
			if err != nil {
				t.Fatal(err)
			}
			return s.Apply(Command{Authority: &next})
		},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			authority, err := trust.NewAuthority("c", now)
			if err != nil {
				t.Fatal(err)
			}
			s := State{Authority: authority, Tokens: []Token{{ID: "t", Expires: now.Add(time.Hour), Uses: 2, Left: 2}}}
			s = s.enrol(Enrolment{ID: "a", Token: "t", Time: now, Expires: now.Add(time.Hour)})
			if s = end(s); len(s.Enrolled) > 0 {
				t.Errorf("enrolled are %v", s.Enrolled)
			}
		})
	}
}

func TestAnEnrolmentThatIsRepeatedUsesTheTokenOnce(t *testing.T) {
	now := time.Now()
	s := State{Tokens: []Token{{ID: "t", Expires: now.Add(time.Hour), Uses: 1, Left: 1}}}
	e := Enrolment{ID: "a", Token: "t", Time: now, Expires: now.Add(time.Hour)}
	for range 3 { // the answer was lost with the leader
		if err := s.MayEnrol(e); err != nil {
			t.Fatal(err)
		}
		s = s.enrol(e)
	}
	if s.Tokens[0].Left != 0 || len(s.Enrolled) != 1 {
		t.Errorf("left %d, enrolled %v", s.Tokens[0].Left, s.Enrolled)
	}
	if err := s.Apply(Command{Member: &Member{ID: "a"}}).MayEnrol(e); err == nil {
		t.Error("who finds the token gets a certificate of the host that has joined with it")
	}
}

func TestTheReplicatedStateForgetsTokensAndIDsInTheEnd(t *testing.T) {
	s, now := State{}, time.Now()
	for i := range 2 * maxTokens {
		s = s.Apply(Command{Token: &Token{ID: fmt.Sprint(i), Created: now, Expires: now.Add(time.Minute)}})
	}
	if len(s.Tokens) != maxTokens || s.Tokens[0].ID != fmt.Sprint(maxTokens) {
		t.Errorf("%d tokens, the first %v", len(s.Tokens), s.Tokens[0])
	}
	s = s.Apply(Command{Token: &Token{ID: "new", Created: now.Add(2 * tokenRetention)}})
	if len(s.Tokens) != 1 {
		t.Errorf("%d tokens are kept", len(s.Tokens))
	}
	for i := range 2 * maxRemoved {
		s = s.Apply(Command{Forget: fmt.Sprint(i)})
	}
	if len(s.Removed) != maxRemoved {
		t.Errorf("%d ids are kept", len(s.Removed))
	}
}
