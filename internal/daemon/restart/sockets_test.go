//go:build integration

package restart

import (
	"os"
	"os/exec"
	"testing"
)

func TestExecKeepsPacketSocketsOpen(t *testing.T) {
	daemon := exec.Command("/proc/self/exe")
	daemon.Env = append(os.Environ(), roleVariable+"=holder")
	if out, err := daemon.CombinedOutput(); string(out) != `shielded packet {"term":7} <nil>` || err != nil {
		t.Errorf("got %q, %v; the test needs root", out, err)
	}
}
