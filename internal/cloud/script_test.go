package cloud

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/health"
)

func TestScriptExitStatuses(t *testing.T) {
	for _, test := range []struct {
		status, claim string
		want          string
	}{
		{"exit 0", "", "here"},
		{"exit 2", "", "unknown"},
		{"kill -9 $$", "", "unknown"},
		{"exit 75", "", "throttled"},
		{"exit 1", `test "$VIPD_NODE" = 'a;b'`, "claimed"},
		{"exit 1", "echo m4rker; exit 1", "refused"},
		{"exit 1", "exit 75", "throttled"},
	} {
		d := Drivers(nil)(Target{
			Timeout: time.Minute, Script: health.Script{Command: []string{
				"/bin/sh", "-c", `case "$*" in status) ` + test.status + `;; claim) ` + test.claim + `;; *) exit 9;; esac`, "sh",
			}},
			Env: func() []string { return []string{"VIPD_NODE=a;b"} },
		})
		writes, err := d.Read(t.Context())
		if verified := d.Verify(t.Context()); (verified == nil) != (err == nil) {
			t.Errorf("%s: the read says %v, and the verification %v", test.status, err, verified)
		}
		got := "here"
		if len(writes) > 0 {
			got, err = "claimed", writes[0](t.Context())
		}
		switch {
		case errors.Is(err, ErrRefused):
			got = "refused"
		case errors.Is(err, ErrThrottled):
			got = "throttled"
		case err != nil:
			got = "unknown"
		}
		if got != test.want || err != nil && strings.Contains(err.Error(), "m4rker") {
			t.Errorf("%+v: %s: %v", test, got, err)
		}
	}
}

func TestScriptThatHangsIsUnknown(t *testing.T) {
	d := Drivers(nil)(Target{
		Timeout: 50 * time.Millisecond, Script: health.Script{Command: []string{"/bin/sh", "-c", "sleep 1000"}},
		Env: func() []string { return nil },
	})
	if writes, err := d.Read(t.Context()); err == nil || len(writes) > 0 {
		t.Errorf("%d writes, %v", len(writes), err)
	}
}
