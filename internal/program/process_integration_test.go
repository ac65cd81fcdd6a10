//go:build integration

package program

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/test/testkit"
)

// scriptFor writes a script that httpd may execute. DIR stands for a directory that httpd may write to.
func scriptFor(t *testing.T, content string) (script, dir string) {
	t.Helper()
	dir = t.TempDir()
	script = testkit.Script(t, strings.ReplaceAll(content, "DIR", dir))
	for _, path := range []string{filepath.Dir(dir), filepath.Dir(script), script} {
		if err := os.Chmod(path, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chown(dir, int(httpd.Credential.Uid), 0); err != nil {
		t.Fatalf("%v (run the tests as root: sudo make test)", err)
	}
	return script, dir
}

// begin starts a script as httpd.
func begin(t *testing.T, script string, out io.Writer) *Process {
	t.Helper()
	p, err := Start(Command{Argv: []string{script}, User: httpd}, out)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestAScriptRunsAsItsUserWithAllGroupsAndNoCapabilities(t *testing.T) {
	for name, first := range map[string]string{"with an interpreter": "#!/bin/sh\n", "without": ""} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			script, _ := scriptFor(t, first+"id -u; id -g; id -G; echo $HOME; grep -E 'Cap(Prm|Eff|Amb)' /proc/self/status\n")
			if err := begin(t, script, &out).Wait(t.Context(), time.Second); err != nil {
				t.Fatal(err)
			}
			const none = "\t0000000000000000\n"
			want := "4711\n4712\n4712 4713\n/srv/httpd\nCapPrm:" + none + "CapEff:" + none + "CapAmb:" + none
			if diff := cmp.Diff(want, out.String()); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func TestTheWholeGroupIsKilledWhoeverItsUserIs(t *testing.T) {
	script, dir := scriptFor(t, "sleep 1000 & echo $! >DIR/child\necho $$ >DIR/new && mv DIR/new DIR/script\nsleep 1000\n")
	p := begin(t, script, nil)
	testkit.Eventually(t, "the script runs", func() bool { return testkit.Exists(dir + "/script") })
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := p.Wait(ctx, time.Minute); !errors.Is(err, context.Canceled) || !p.Gone() {
		t.Errorf("got %v, want %v; gone: %v", err, context.Canceled, p.Gone())
	}
	testkit.Eventually(t, "script and child are gone", func() bool {
		return !testkit.Running(t, dir+"/script") && !testkit.Running(t, dir+"/child")
	})
}

// The kernel clears PR_SET_PDEATHSIG when a process changes its user (prctl(2)).
func TestAScriptOfAnotherUserDiesWithVipd(t *testing.T) {
	script, dir := scriptFor(t, "#!/bin/sh\necho $$ >DIR/new && mv DIR/new DIR/script\nwhile :; do sleep 0.02; done\n")
	testkit.Crash(t, "PROGRAM_TEST_SCRIPT="+script, "the script runs", func() bool { return testkit.Exists(dir + "/script") })
	testkit.Eventually(t, "the script is gone", func() bool { return !testkit.Running(t, dir+"/script") })
}

func TestAServiceDoesNotInheritTheOOMScoreOfVipd(t *testing.T) {
	const own = "/proc/self/oom_score_adj"
	before := testkit.Read(t, own)
	// The unit sets -900. The test sets a higher score, since that needs no capability and can be
	// undone without a capability.
	if err := os.WriteFile(own, []byte("123"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.WriteFile(own, []byte(strings.TrimSpace(before)), 0o600) })
	script, _ := scriptFor(t, "#!/bin/sh\nuntil grep -qx 0 /proc/self/oom_score_adj; do sleep 0.01; done\n")
	if err := begin(t, script, nil).Wait(t.Context(), time.Second); err != nil {
		t.Error(err)
	}
}
