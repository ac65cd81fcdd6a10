package hint_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/vipd/vipd/internal/hint"
)

func TestTheOutermostHintCounts(t *testing.T) {
	errDown := errors.New("the interface is down")
	inner := fmt.Errorf("bind: %w", hint.Add(errDown, "set it up"))
	for _, test := range []struct {
		err        error
		hint, text string
	}{
		{nil, "", ""},
		{errDown, "", "the interface is down"},
		{inner, "set it up", "bind: the interface is down (hint: set it up)"},
		{hint.Add(inner, "look at the link"), "look at the link", "bind: the interface is down (hint: look at the link)"},
	} {
		if of, text := hint.Of(test.err), hint.Text(test.err); of != test.hint || text != test.text {
			t.Errorf("got hint %q and text %q, want %q and %q", of, text, test.hint, test.text)
		}
	}
	if !errors.Is(inner, errDown) {
		t.Error("the error that got a hint is not found any more")
	}
}

func TestNearestFindsTheWordThatWasMeant(t *testing.T) {
	words := []string{"eth0", "socket", "timeout", "time"}
	for word, want := range map[string]string{"eht0": "", "eth1": "eth0", "sockte": "socket", "Tiemout": "timeout", "tme": "time", "x": "", "": ""} {
		if got, _ := hint.Nearest(word, words); got != want {
			t.Errorf("%q: got %q, want %q", word, got, want)
		}
	}
}
