package datadir

import (
	"errors"
	"path/filepath"
	"testing"

	"go.uber.org/zap"
)

// What is left of a log that another member or another cluster had is not the log of this member.
func TestOnlyALogThatThisMemberHasBegunIsUsed(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "groups", "web")
	open := func(begun bool) Disk {
		t.Helper()
		d, err := OpenGroup(dir, begun, zap.NewNop())
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	if _, err := OpenGroup(dir, true, zap.NewNop()); err == nil {
		t.Error("a log that is gone is begun again")
	}
	term := []byte("CurrentTerm")
	d := open(false)
	if err := errors.Join(d.SetUint64(term, 7), d.Close()); err != nil {
		t.Fatal(err)
	}
	d = open(true)
	if now, err := d.GetUint64(term); err != nil || now != 7 {
		t.Errorf("the term is %d, %v; want 7", now, err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = open(false)
	if now, err := d.GetUint64(term); err == nil {
		t.Errorf("term %d of another log is left", now)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}
