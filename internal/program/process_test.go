package program

import (
	"context"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// httpd is a separate user with an additional group.
var httpd = User{Name: "httpd", Credential: &syscall.Credential{Uid: 4711, Gid: 4712, Groups: []uint32{4712, 4713}}, Home: "/srv/httpd"}

// TestMain runs a script as vipd does, if a test starts this binary with PROGRAM_TEST_SCRIPT.
func TestMain(m *testing.M) {
	if script := os.Getenv("PROGRAM_TEST_SCRIPT"); script != "" {
		if p, err := Start(Command{Argv: []string{script}, User: httpd}, nil); err == nil {
			_ = p.Wait(context.Background(), 0)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

func TestAUserWhomNobodyHasLookedUpIsNotTakenForRoot(t *testing.T) {
	p, err := Start(Command{Argv: []string{"/bin/true"}, User: User{Name: "httpd"}}, io.Discard)
	if p != nil || err == nil || err.Error() != "the user httpd has not been resolved" {
		t.Errorf("got %v, %v", p, err)
	}
}

func TestAProcessThatCannotBeKilledIsNotWaitedForForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		began, killed := time.Now(), false
		p := &Process{exited: make(chan struct{}), kill: func() { killed = true }}
		err := p.Wait(ctx, time.Second)
		if err == nil || !strings.Contains(err.Error(), "hangs in the kernel") || !killed {
			t.Errorf("got %v, killed: %v", err, killed)
		}
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("waited %v", took)
		}
	})
}
