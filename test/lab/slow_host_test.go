//go:build integration

package lab

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/testkit"
)

// These tests show that the conditions of test/slowness come about. They check only lower bounds, which a busy
// machine cannot break.

// newDrive gives a host a drive with a copy of sleep(1).
func newDrive(t *testing.T, h *Host) *Drive {
	t.Helper()
	files := t.TempDir()
	if err := run("cp", "/bin/sleep", files); err != nil {
		t.Fatal(err)
	}
	image, err := NewDriveImage(files, 16)
	if err != nil {
		t.Fatal(err)
	}
	d, err := h.InstallDrive(image)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// timeOf returns how long a line of the shell takes on a host.
func timeOf(t *testing.T, h *Host, line string, launcher ...string) time.Duration {
	t.Helper()
	began := time.Now()
	if _, err := h.Run(t.Context(), append(launcher, "/bin/sh", "-c", line)...); err != nil {
		t.Fatal(err)
	}
	return time.Since(began)
}

func newTestCgroup(t *testing.T, l *Lab) (parent, child *Cgroup) {
	t.Helper()
	parent, err := l.NewCgroup("test")
	if err != nil {
		t.Fatal(err)
	}
	child, err = parent.Child("unit", UnitWeight)
	if err != nil {
		t.Fatal(err)
	}
	return parent, child
}

func TestDriveIsAsSlowAsItsSpeedAndKeepsTheData(t *testing.T) {
	t.Parallel()
	const delay = 500 * time.Millisecond
	h := newTestLab(t, Config{Hosts: 1}).Hosts[0]
	d := newDrive(t, h)
	timeOf(t, h, "head -c 1048576 /dev/urandom >original")
	for _, speed := range []DriveSpeed{{Flush: delay}, {Rate: 2 << 20}, {Stalled: true}} {
		d.SetSpeed(speed)
		began := time.Now()
		if speed.Stalled {
			time.AfterFunc(delay, func() { d.SetSpeed(DriveSpeed{}) })
		}
		timeOf(t, h, "dd if=original of=drive/copy bs=1M conv=fsync")
		if took := time.Since(began); took < delay*9/10 {
			t.Errorf("with %+v, writing a mebibyte took %v", speed, took)
		}
	}
	timeOf(t, h, "dd if=drive/copy bs=1M iflag=direct | cmp - original")
}

func TestDriveRefusesWritesWithTheErrorOfItsFault(t *testing.T) {
	t.Parallel()
	for want, begin := range map[string]func(*Drive) error{
		"No space left on device": func(d *Drive) error {
			_, err := d.Fill()
			return err
		},
		"Read-only file system": (*Drive).TurnReadOnly,
		"Input/output error": func(d *Drive) error {
			d.SetSpeed(DriveSpeed{Failing: true})
			return nil
		},
	} {
		h := newTestLab(t, Config{Hosts: 1}).Hosts[0]
		if err := begin(newDrive(t, h)); err != nil {
			t.Fatal(err)
		}
		r, err := h.Exec(t.Context(), "env", "LC_ALL=C", "dd", "if=/dev/zero", "of=drive/file", "bs=4k", "count=1", "conv=fsync")
		if err != nil || !strings.Contains(r.Stderr, want) {
			t.Errorf("a write ends with %q (%v), want %q", r.Stderr, err, want)
		}
	}
}

func TestDriveAndCgroupEndWithTheLab(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	d := newDrive(t, l.Hosts[0])
	parent, child := newTestCgroup(t, l)
	writer := append(child.Launcher(), "/bin/sh", "-c", "while :; do dd if=/dev/zero of=drive/file count=1 conv=fsync; done")
	if _, err := l.Hosts[0].StartService(Service{Name: "writer", Start: writer}); err != nil {
		t.Fatal(err)
	}
	d.SetSpeed(DriveSpeed{Stalled: true})
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{parent.cpu, parent.memory} {
		if _, err := os.Stat(path); err == nil {
			t.Errorf("%s is left", path)
		}
	}
	// Another lab may have the number by now.
	file, _ := os.ReadFile(filepath.Join("/sys/block", filepath.Base(loopPath(d.loop)), "loop/backing_file"))
	if strings.Contains(string(file), l.prefix) || strings.HasPrefix(string(file), "/image") {
		t.Errorf("%s is left, with the file %s", loopPath(d.loop), file)
	}
}

func TestCgroupReclaimEvictsTheCodeOfAChild(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	d := newDrive(t, l.Hosts[0])
	parent, child := newTestCgroup(t, l)
	program := filepath.Join(d.Dir, "sleep")
	sleeping, err := l.Hosts[0].StartService(Service{Name: "sleep", Start: append(child.Launcher(), program, "1000")})
	if err != nil {
		t.Fatal(err)
	}
	code := regexp.MustCompile(`(?s)r-xp [^\n]*` + regexp.QuoteMeta(program) + `\n.*?\nRss: +(\d+) kB`)
	resident := func() bool {
		found := code.FindStringSubmatch(testkit.Read(t, "/proc/"+strconv.Itoa(sleeping.PID())+"/smaps"))
		return found != nil && found[1] != "0"
	}
	if err := WaitFor(long, func() (bool, error) { return resident(), nil }); err != nil {
		t.Fatalf("waiting for the program: %v", err)
	}
	if err := WaitFor(long, func() (bool, error) { return !resident(), parent.Reclaim() }); err != nil {
		t.Errorf("waiting until its code has left the memory: %v", err)
	}
}

func TestCgroupQuotaLimitsAChild(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 1})
	parent, child := newTestCgroup(t, l)
	if _, err := parent.LimitCPU(10); err != nil {
		t.Fatal(err)
	}
	// Fields 14 and 15 are the CPU time in centiseconds. At a tenth of a core, 20 of them take 2 s.
	const busy = `until read -r stat </proc/$$/stat && set -- $stat && [ $((${14} + ${15})) -ge 20 ]; do :; done`
	if took := timeOf(t, l.Hosts[0], busy, child.Launcher()...); took < 1500*time.Millisecond {
		t.Errorf("200 ms of CPU time took %v", took)
	}
}

func TestSaturatedUplinkDelaysOtherPackets(t *testing.T) {
	t.Parallel()
	const queue = 400 * time.Millisecond
	l := newTestLab(t, Config{Hosts: 1})
	h := l.Hosts[0]
	repair, err := h.SaturateUplink(queue)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * queue) // the first window has left
	slow := func() (bool, error) { return timeOf(t, h, "ping -c 1 "+l.Client.Address.String()) > queue*3/4, nil }
	if err := WaitFor(long, slow); err != nil {
		t.Errorf("waiting for a slow round trip: %v", err)
	}
	if err := repair(); err != nil {
		t.Error(err)
	}
}
