package main

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/internal/pair"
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
