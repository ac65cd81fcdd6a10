package systemd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/vipd/vipd/internal/services/mount"
)

func TestDefinedMountAppliesTheDropIns(t *testing.T) {
	unit, dropIn := filepath.Join(t.TempDir(), "srv.mount"), filepath.Join(t.TempDir(), "override.conf")
	for file, text := range map[string]string{unit: "[Mount]\nWhat = /data\n#What=/dev/sdb\nType=none\nOptions=ro\n", dropIn: "[Mount]\nOptions=bind"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := definedMount([]string{unit, dropIn}), (mount.Source{What: "/data", Type: "none", Options: "bind"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := definedMount([]string{unit, dropIn + ".absent"}); got != (mount.Source{}) {
		t.Errorf("got %+v from a part of the files", got)
	}
}
