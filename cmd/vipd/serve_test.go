package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/internal/store/server"
	"github.com/vipd/vipd/test/testkit"
)

// An operator starts the server, lets a cluster in, and copies the line to a host.
func TestAServerKeepsTheWitnessOfAClusterThatWasLetIn(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "vipd-witness")
	if got := vipd(t, "witness", "token", "create", "shop", "--dir", dir); got.Code != 1 || !strings.Contains(got.Stderr, "systemctl enable --now vipd-witness") {
		t.Errorf("before the server has started: got %+v", got)
	}
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan int, 1)
	var log strings.Builder
	go func() {
		ended <- run(ctx, []string{"witness", "serve", "--dir", dir, "--listen", "127.0.0.1:17611"}, strings.NewReader(""), &log, &log)
	}()
	testkit.Eventually(t, "the server has started", func() bool { return testkit.Exists(filepath.Join(dir, "lock")) })
	made := vipd(t, "witness", "token", "create", "shop", "--dir", dir)
	if made.Code != 0 || !strings.Contains(made.Stderr, "/shop\n") {
		t.Fatalf("got %+v", made)
	}
	file := filepath.Join(t.TempDir(), "witness.key")
	if err := os.WriteFile(file, []byte(made.Stdout), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := store.Open("vipd://127.0.0.1:17611/shop", file)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Register("witness").Swap(t.Context(), "", []byte("vote")); err != nil {
		t.Errorf("%s", hint.Text(err))
	}
	if got := vipd(t, "witness", "token", "list", "--dir", dir); !regexp.MustCompile(`(?m)^shop +1 +20`).MatchString(got.Stdout) {
		t.Errorf("the list: got %+v", got)
	}
	if got := vipd(t, "witness", "token", "revoke", "shop", "--dir", dir); got.Code != 0 {
		t.Errorf("got %+v", got)
	}
	if _, _, err := s.Register("witness").Read(t.Context(), ""); err == nil || errors.Is(err, store.ErrNone) {
		t.Errorf("with a token that was revoked: got %v", err)
	}
	stop()
	if code := <-ended; code != 0 || !strings.Contains(log.String(), "stopped") {
		t.Errorf("the server has ended with %d and said %s", code, log.String())
	}
}

func TestClustersText(t *testing.T) {
	now := time.Date(2026, 11, 23, 3, 14, 15, 0, time.UTC)
	clusters := []server.Cluster{{Name: "bank"}, {Name: "shop", Registers: 1, Written: now.Add(-time.Hour)}}
	const want = `CLUSTER  OBJECTS  LAST WRITE
bank     0        never
shop     1        2026-11-23 02:14:15 (1 h 0 min ago)`
	if d := cmp.Diff(want, clustersText(clusters, now)); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}
