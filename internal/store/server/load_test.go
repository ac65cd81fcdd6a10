//go:build stores

package server_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/server"
	"github.com/vipd/vipd/test/testkit"
)

// TestAHundredClustersFitIntoLittleMemory measures a real `vipd witness serve`: 100 clusters of two
// hosts write 4 kB each, as often as a rate allows or as they can.
func TestAHundredClustersFitIntoLittleMemory(t *testing.T) {
	const clusters, hosts, size, limit = 100, 2, 4 << 10, 200 << 10 // kB
	program := build(t)
	for _, pause := range []time.Duration{2 * time.Second, 200 * time.Millisecond, 0} {
		t.Run(fmt.Sprint("a write each ", pause), func(t *testing.T) {
			dir := t.TempDir()
			pid := start(t, program, dir).Process.Pid
			r := running{Directory: server.Directory(dir), address: address}
			var all sync.WaitGroup
			var mu sync.Mutex
			var took []time.Duration
			end := time.Now().Add(20 * time.Second)
			for cluster := range clusters {
				name := fmt.Sprint("c", cluster)
				token, err := r.Admit(name)
				if err != nil {
					t.Fatal(err)
				}
				for host := range hosts {
					register := r.clientWith(t, name, token).Register(fmt.Sprint("host", host))
					all.Go(func() {
						var is store.Version
						for time.Now().Before(end) {
							start := time.Now()
							next, err := register.Swap(t.Context(), is, make([]byte, size))
							if err != nil {
								t.Error(err)
								return
							}
							is = next
							mu.Lock()
							took = append(took, time.Since(start))
							mu.Unlock()
							time.Sleep(pause - time.Since(start))
						}
					})
				}
			}
			all.Wait()
			slices.Sort(took)
			memory := peak(t, pid)
			t.Logf("%d clusters, %.0f writes a second: median %v, 99 %% within %v; %d MiB at most",
				clusters, float64(len(took))/20, took[len(took)/2], took[len(took)*99/100], memory>>10)
			if memory > limit {
				t.Errorf("the server has taken %d kB, and may take %d", memory, limit)
			}
		})
	}
}

// TestARestartIsShort restarts a real `vipd witness serve` while a host writes all the time. The
// limit is generous: it catches a server that waits for a timeout when it stops or starts.
func TestARestartIsShort(t *testing.T) {
	const limit = 2 * time.Second // ten times the usual outage
	program, dir := build(t), t.TempDir()
	first := start(t, program, dir)
	r := running{Directory: server.Directory(dir), address: address}
	register := r.client(t, "shop").Register("witness")
	var is store.Version
	write := func() bool {
		next, err := register.Swap(t.Context(), is, []byte(time.Now().String()))
		if err == nil {
			is = next
		} else if _, next, err := register.Read(t.Context(), ""); err == nil { // as a host does that has got no answer
			is = next
		}
		return err == nil
	}
	testkit.Eventually(t, "a write succeeds", write)

	last := time.Now()
	if err := first.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the server stops answering", func() bool {
		if !write() {
			return true
		}
		last = time.Now()
		return false
	})
	if err := first.Wait(); err != nil {
		t.Errorf("SIGTERM: %v, want an orderly end", err)
	}
	start(t, program, dir)
	testkit.Eventually(t, "a write succeeds again", write)
	outage := time.Since(last)
	if t.Logf("no answer for %v", outage); outage > limit {
		t.Errorf("that is longer than %v", limit)
	}
}

const address = "127.0.0.1:17610"

func build(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "vipd")
	if out, err := exec.Command("go", "build", "-o", program, "../../../cmd/vipd").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return program
}

// start runs `vipd witness serve` until the test ends.
func start(t *testing.T, program, dir string) *exec.Cmd {
	t.Helper()
	c := exec.Command(program, "witness", "serve", "--dir", dir, "--listen", address)
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Process.Kill(); _ = c.Wait() })
	testkit.Eventually(t, "the server has started", func() bool { return testkit.Exists(filepath.Join(dir, "lock")) })
	return c
}

// peak returns the largest resident memory of a process so far, in kB (proc_pid_status(5)).
func peak(t *testing.T, pid int) int {
	t.Helper()
	m := regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindStringSubmatch(testkit.Read(t, fmt.Sprintf("/proc/%d/status", pid)))
	if m == nil {
		t.Fatal("no VmHWM")
	}
	n, _ := strconv.Atoi(m[1])
	return n
}
