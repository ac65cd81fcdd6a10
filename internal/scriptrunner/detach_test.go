package scriptrunner

import (
	"context"
	"io"
	"os"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/test/testkit"
)

func TestDetachedScriptOutlivesItsCallerAndTheRunner(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const text = `cd "$0"; echo $HOME >>calls; while [ ! -e proceed ] && [ -d "$0" ]; do sleep 0.05; done; touch done`
	s := Spec{Key: "hooks.master", Command: []string{"/bin/sh", "-c", text, dir}}
	f := newFixture(t, s)
	ctx, hangUp := context.WithCancel(t.Context())
	defer hangUp()
	ended := make(chan error, 1)
	go func() {
		ended <- Route{s, f.Dispatcher}.Run(ctx, time.Minute, Job{
			Command: program.Command{Argv: s.Command, Detached: true},
			Read:    func(r io.Reader) { _, _ = io.Copy(io.Discard, r) },
			Started: hangUp,
		})
	}()
	select {
	case <-ctx.Done():
	case <-time.After(time.Minute):
		t.Fatal("the runner has not reported the start")
	}
	f.stop() // must not wait for the script
	if err := os.WriteFile(dir+"/proceed", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	<-ended
	if calls := testkit.Read(t, dir+"/calls"); calls != "/runner\n" || !testkit.Exists(dir+"/done") {
		t.Errorf("calls: %q; finished: %t", calls, testkit.Exists(dir+"/done"))
	}
}
