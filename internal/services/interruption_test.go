package services

import "testing"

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
