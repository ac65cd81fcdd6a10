//go:build integration

package lab

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestHooksOutOfOrderAreSeen(t *testing.T) {
	type call struct{ state, term string }
	tests := []struct {
		name  string
		calls []call
		hangs bool // another call runs all the time
		fails bool // before the last call, vipd could not start the script
		want  string
	}{
		{name: "in order", calls: []call{{"BACKUP", "1"}, {"MASTER", "2"}, {"BACKUP", "2"}, {"MASTER", "2"}, {"MASTER", "3"}}},
		{name: "MASTER twice", calls: []call{{"MASTER", "2"}, {"MASTER", "2"}}, want: "MASTER twice"},
		{name: "the call between was not possible", calls: []call{{"MASTER", "2"}, {"MASTER", "2"}}, fails: true},
		{name: "at the same time", calls: []call{{"BACKUP", "2"}}, hangs: true, want: "another call was running"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			h := &Host{Name: "vm1", Dir: t.TempDir()}
			script, err := h.InstallNotify()
			if err != nil {
				t.Fatal(err)
			}
			if test.hangs {
				lock, err := os.Create(filepath.Join(h.Dir, "notify.lock"))
				if err != nil {
					t.Fatal(err)
				}
				defer lock.Close()
				if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
					t.Fatal(err)
				}
			}
			for i, c := range test.calls {
				if test.fails && i == len(test.calls)-1 {
					line := time.Now().UTC().Format(time.RFC3339Nano) + ` ERROR hook failed {"state": "FAULT"}` + "\n"
					if _, err := h.WriteFile("vipd.log", line, 0o644); err != nil {
						t.Fatal(err)
					}
				}
				cmd := exec.Command(script, "INSTANCE", "vipd", c.state, "100")
				cmd.Env = []string{"PATH=/usr/bin:/bin", "VIPD_TERM=" + c.term}
				if err := cmd.Run(); err != nil {
					t.Fatal(err)
				}
			}
			wrong, err := h.HooksOutOfOrder()
			if got := strings.Join(wrong, "\n"); err != nil || (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
				t.Errorf("got %q, %v; want %q", got, err, test.want)
			}
		})
	}
}
