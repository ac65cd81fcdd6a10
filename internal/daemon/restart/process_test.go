package restart

import (
	"encoding/json"
	"os"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/compat"
)

// passOn returns two descriptors of one manifest, as a process and its child would have them.
func passOn(t *testing.T, m manifest) (fds [2]int) {
	t.Helper()
	text, _ := json.Marshal(m)
	fd, err := unix.MemfdCreate("test", unix.MFD_ALLOW_SEALING)
	if err == nil {
		_, err = unix.Write(fd, text)
	}
	if err == nil {
		_, err = unix.FcntlInt(uintptr(fd), unix.F_ADD_SEALS, unix.F_SEAL_GROW)
	}
	if fds[0] = fd; err == nil {
		fds[1], err = unix.Dup(fd)
	}
	if err != nil {
		t.Fatal(err)
	}
	return fds
}

func TestReceiveAcceptsRecordOnceAndOnlyInSameProcess(t *testing.T) {
	for name, c := range map[string]struct {
		manifest
		want string
	}{
		"own":             {manifest{PID: os.Getpid(), Format: Format}, "1"},
		"another process": {manifest{PID: os.Getpid() + 1, Format: Format}, ""},
		"another format":  {manifest{PID: os.Getpid(), Format: Format + 1}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c.Record = []byte("1")
			want := c.want
			for _, fd := range passOn(t, c.manifest) {
				t.Setenv(manifestVariable, strconv.Itoa(fd))
				p, err := Receive()
				if got := string(p.Record()); got != want || (err == nil) != (want != "") || p.Record() != nil || os.Getenv(manifestVariable) != "" {
					t.Errorf("got %q, %v; want %q, once", got, err, want)
				}
				want = ""
			}
		})
	}
}

func TestManifestAndPlanOfEachReleaseAreReadWhole(t *testing.T) {
	for _, release := range compat.RestartReleases() {
		for _, r := range compat.Restarts(t, release) {
			where := release + ", " + r.Host
			compat.Survives[Plan](t, where+": plan", r.Plan)
			if m := compat.Survives[manifest](t, where+": manifest", r.Manifest); m.Format != Format || len(m.Files) == 0 {
				t.Errorf("%s: format %d with %d descriptors, want format %d", where, m.Format, len(m.Files), Format)
			}
		}
	}
}

func TestReceiveLeavesOtherDescriptorAlone(t *testing.T) {
	file, err := os.Create(t.TempDir() + "/log")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	t.Setenv(manifestVariable, strconv.Itoa(int(file.Fd())))
	if _, err := Receive(); err == nil {
		t.Error("a plain file is taken for a record")
	}
	if _, err := file.WriteString("still open"); err != nil {
		t.Error(err)
	}
}

func TestReceiveLeavesAnUnsealedMemoryFileAlone(t *testing.T) {
	fd, err := unix.MemfdCreate("test", unix.MFD_ALLOW_SEALING)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(manifestVariable, strconv.Itoa(fd))
	if _, err := Receive(); err == nil || unix.Close(fd) != nil {
		t.Errorf("the file was taken for a record: %v", err)
	}
}
