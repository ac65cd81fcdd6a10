package daemon

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestAReplacedProgramIsNoticed(t *testing.T) {
	sleep, err := os.ReadFile("/bin/sleep")
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "vipd")
	install := func() {
		if err := os.WriteFile(path+".new", sleep, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(path+".new", path); err != nil { // as dpkg does
			t.Fatal(err)
		}
	}
	install()
	cmd := exec.CommandContext(t.Context(), path, "1000")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Wait() }()
	defer func() { _ = cmd.Process.Kill() }()
	exe := fmt.Sprintf("/proc/%d/exe", cmd.Process.Pid)
	if replaced(exe) {
		t.Error("nothing was replaced yet")
	}
	install()
	if !replaced(exe) {
		t.Error("an upgrade is not noticed")
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if replaced(exe) {
		t.Error("the program was removed, and there is none to start in its place")
	}
}
