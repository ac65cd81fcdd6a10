package setup

import (
	"io/fs"
	"os"
	"os/user"
	"strconv"
	"testing"

	"github.com/vipd/vipd/deploy"
)

func TestSetupWritesNoFileThatAllCanRead(t *testing.T) {
	for before, want := range map[fs.FileMode]fs.FileMode{0: 0o640, 0o644: 0o640, 0o640: 0o640, 0o600: 0o600} {
		m := newMachine(t)
		m.write(t, deploy.Configuration)
		err := os.Chmod(m.File, before)
		if before == 0 {
			err = os.Remove(m.File)
		}
		if err != nil {
			t.Fatal(err)
		}
		m.setUp(t, serving())
		if got, err := readFile(m.File); err != nil || got.mode != want {
			t.Errorf("the mode %v became %v, want %v: %v", before, got.mode, want, err)
		}
	}
}

func TestOnlyRootGivesAFileToAGroup(t *testing.T) {
	want := owner{}
	if os.Geteuid() == 0 {
		group, err := user.LookupGroup("daemon") // the LSB requires it
		if err != nil {
			t.Fatal(err)
		}
		want.isKnown = true
		want.group, _ = strconv.Atoi(group.Gid)
	}
	if got := groupOwner("daemon"); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := groupOwner("no such group"); got.isKnown {
		t.Errorf("without the group: %+v", got)
	}
}
