package main

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/setup"
)

func TestJoinWithThePairFlagSaysThatAThirdHostEndsThePair(t *testing.T) {
	for members, want := range map[string]bool{"vm1 vm2": false, "vm1 vm2 vm3": true} {
		text := joinedText(control.Joined{Members: strings.Fields(members)}, setup.Request{Pair: pair.Available})
		if strings.Contains(text, "ends the pair") != want {
			t.Errorf("with %s: %s", members, text)
		}
	}
}

func TestJoinOfTheSecondHostAnnouncesTheDefaultPair(t *testing.T) {
	text := joinedText(control.Joined{Members: []string{"vm1", "vm2"}, Waiting: true, Pair: string(pair.Default)}, setup.Request{})
	if !strings.Contains(text, "will be a pair in the mode confirm") || !strings.Contains(text, "`vipd confirm-stopped`") {
		t.Error(text)
	}
}
