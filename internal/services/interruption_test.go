package services

import (
	"net/netip"
	"testing"

	"github.com/vipd/vipd/internal/netstate"
)

// A reload has replaced the items by a notify script, whose server no item's port stands for.
func TestInterruptionsForgetThePortWithTheLastItem(t *testing.T) {
	m := &Manager{units: []*unit{{}}}
	found := []uint16{80}
	w := &Interruptions{Units: m, Found: func() []uint16 { return found }, Report: func(Interruption) {}}
	w.NoteStart()
	if got := w.Present().Cause; got != ByStart {
		t.Fatalf("with an item, the cause is %d, want %d", got, ByStart)
	}
	w.set(Uninterrupted)

	m.units = nil
	found = nil
	w.NoteStart()
	if got := w.Present(); got.Cause != Uninterrupted {
		t.Errorf("without items, the start waits for their former port: %+v", got)
	}
}

func TestWhichSocketEndsAnInterruption(t *testing.T) {
	java := expectation{main: 8080, last: []uint16{8080, 1099, 443}}
	for name, c := range map[string]struct {
		expectation
		at   string
		want bool
	}{
		"the main port":                     {java, "127.0.0.1:8080", true},
		"a port for management":             {java, "0.0.0.0:1099", false},
		"one on loopback":                   {java, "127.0.0.1:8005", false},
		"one that changes at each start":    {java, "0.0.0.0:39001", false},
		"a web port that it has kept":       {java, "0.0.0.0:443", true},
		"a port to which it has moved":      {java, "0.0.0.0:8081", true},
		"the last holder had left liveness": {expectation{main: 80, last: []uint16{8080}}, "0.0.0.0:8080", true},
		"there was no last holder":          {expectation{main: 80}, "0.0.0.0:8080", true},
	} {
		if got := c.isMetBy(netstate.Listener{At: netip.MustParseAddrPort(c.at)}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
