//go:build integration

package watchdog

import (
	"errors"
	"os"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// Check never opens the nodes that this test makes.
func TestCheckKnowsTheFirstWatchdogByItsNumbers(t *testing.T) {
	const first = "sys/class/watchdog/watchdog0/"
	usable := map[string]string{first + "nowayout": "0", "sys/dev/char/10:7": "->../misc/other"}
	for name, c := range map[string]struct {
		files        map[string]string
		mode         uint32
		major, minor uint32
		want         string
	}{
		"of the watchdog core": {usable, unix.S_IFCHR, miscMajor, miscMinor, ""},
		"of an old driver":     {nil, unix.S_IFCHR, miscMajor, miscMinor, "old driver"},
		"another minor":        {usable, unix.S_IFCHR, miscMajor, 7, "is not a watchdog"},
		"another major":        {usable, unix.S_IFCHR, 1, miscMinor, "is not a watchdog"},
		"a block device":       {usable, unix.S_IFBLK, miscMajor, miscMinor, "is not a watchdog"},
		"one like watchdog1":   {usable, unix.S_IFBLK, 1, 3, "is not a watchdog"},
	} {
		host := &System{Instance: "a", Root: machine(t, c.files)}
		if err := unix.Mknod(host.Root+"/dev/watchdog", c.mode|0o600, int(unix.Mkdev(c.major, c.minor))); err != nil {
			t.Fatal(err)
		}
		err := host.Check("/dev/watchdog")
		if got := hint.Text(err); !strings.Contains(got, c.want) || (err == nil) != (c.want == "") {
			t.Errorf("%s: got %q, want %q in it", name, got, c.want)
		}
	}
}

func TestCheckRefusesADeviceThatTheUserMayNotWrite(t *testing.T) {
	const nobody = 65534
	host, refusal := &System{Instance: "a", Root: machine(t, nil)}, make(chan error)
	if err := os.Chmod(host.Root, 0o700); err != nil {
		t.Fatal(err)
	}
	go func() {
		runtime.LockOSThread() // the thread ends with its real user ID, which only access(2) looks at
		if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, nobody, 0, 0); errno != 0 {
			t.Error(errno)
		}
		refusal <- host.Check(device)
	}()
	if err := <-refusal; !errors.Is(err, unix.EACCES) || !strings.Contains(hint.Of(err), "write access") {
		t.Errorf("got %v", err)
	}
}
