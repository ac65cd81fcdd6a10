//go:build integration

package program

import (
	"context"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/testkit"
)

func command(t *testing.T, argv ...string) {
	t.Helper()
	if out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", argv, err, out)
	}
}

// otherDisk mounts a new file system for the duration of the test.
func otherDisk(t *testing.T) (dir string) {
	t.Helper()
	image, dir := t.TempDir()+"/image", t.TempDir()
	command(t, "mkfs.ext4", "-q", image, "16M")
	command(t, "mount", "-o", "loop", image, dir)
	t.Cleanup(func() { command(t, "umount", "--lazy", dir) })
	return dir
}

func TestProcessIsNotGoneWhileAChildHangsInTheKernel(t *testing.T) {
	disk, child := otherDisk(t), t.TempDir()+"/child"
	command(t, "fsfreeze", "--freeze", disk)
	t.Cleanup(func() { _ = exec.Command("fsfreeze", "--unfreeze", disk).Run() })
	p, err := Start(Command{Argv: []string{"/bin/sh", "-c", "touch " + disk + "/x & echo $! >" + child + "; wait"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the child waits for the disk", func() bool {
		pid, _ := os.ReadFile(child)
		where, _ := os.ReadFile("/proc/" + strings.TrimSpace(string(pid)) + "/wchan")
		return strings.Contains(string(where), "rwsem")
	})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.Wait(ctx, 500*time.Millisecond); p.Gone() {
		t.Errorf("the run counts as ended: %v", err)
	}
	command(t, "fsfreeze", "--unfreeze", disk)
	testkit.Eventually(t, "the run has ended", p.Gone)
}

func TestStartSurvivesAnExecThatHangs(t *testing.T) {
	shell := otherDisk(t) + "/sh"
	command(t, "cp", "/bin/sh", shell)
	testkit.Stall(t, shell)
	ran := t.TempDir() + "/ran"
	p, err := Start(Command{Argv: []string{testkit.Script(t, "#!"+shell+"\n: >"+ran+"\n")}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	runtime.GC() // would wait for a thread that is in vfork(2)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := p.Wait(ctx, time.Minute); err == nil || !p.Gone() || testkit.Exists(ran) {
		t.Errorf("got %v; gone: %v; the script ran: %v", err, p.Gone(), testkit.Exists(ran))
	}
}
