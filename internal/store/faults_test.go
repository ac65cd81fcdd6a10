package store_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/store"
	"github.com/vipd/vipd/test/tier"
)

// behind returns an unstarted server for a healthy S3, unless intercept has answered the request.
func behind(t *testing.T, intercept func(http.ResponseWriter, *http.Request) bool) *httptest.Server {
	t.Helper()
	c := &cloud{codes: s3Codes, objects: map[string]string{}, refuses: func(*http.Request, []byte) string { return "" }}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !intercept(w, r) {
			c.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server
}

func openS3(t *testing.T, server *httptest.Server) (s *store.Store, file string) {
	t.Helper()
	server.Start()
	file = keyFile(t, "aws_access_key_id=a", "aws_secret_access_key=b")
	return opened(t, "s3://shop?endpoint="+server.URL, file, nowhere), file
}

func TestAReplacedFileCountsAtOnceAndADamagedOneDoesNot(t *testing.T) {
	tokens := make(chan string, 1)
	s, file := openS3(t, behind(t, func(_ http.ResponseWriter, r *http.Request) bool {
		tokens <- r.Header.Get("X-Amz-Security-Token")
		return false
	}))
	const key = "aws_access_key_id=a\naws_secret_access_key=b\naws_session_token="
	for _, step := range [][2]string{{key + "first", "first"}, {key + "second", "second"}, {"aws_acc", "second"}} {
		if err := os.WriteFile(file, []byte(step[0]), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, _, err := s.Register("one").Read(t.Context(), ""); !errors.Is(err, store.ErrNone) {
			t.Fatal(err)
		}
		if got := <-tokens; got != step[1] {
			t.Errorf("got token %q, want %q", got, step[1])
		}
	}
}

func TestRequestsFollowTheClockOfTheStore(t *testing.T) {
	s, _ := openS3(t, behind(t, func(w http.ResponseWriter, r *http.Request) bool {
		now := time.Now().Add(time.Hour)
		w.Header().Set("Date", now.UTC().Format(http.TimeFormat))
		signed, _ := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
		if now.Sub(signed).Abs() < 15*time.Minute {
			return false
		}
		new(cloud).fail(w, http.StatusForbidden, "RequestTimeTooSkewed")
		return true
	}))
	for _, accepted := range []bool{false, true} {
		if _, _, err := s.Register("one").Read(t.Context(), ""); errors.Is(err, store.ErrNone) != accepted {
			t.Errorf("got %v; want accepted: %t", err, accepted)
		}
	}
}

func TestAConnectionThatTheStoreClosesIsReplacedBeforeItIsNeeded(t *testing.T) {
	tier.CI(t)
	t.Parallel()
	connected := make(chan struct{}, 10)
	server := behind(t, func(http.ResponseWriter, *http.Request) bool { return false })
	server.Config.IdleTimeout = 1200 * time.Millisecond
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connected <- struct{}{}
		}
	}
	s, _ := openS3(t, server)
	if _, err := s.Register("one").Swap(t.Context(), "", []byte("one")); err != nil {
		t.Fatal(err)
	}
	<-connected
	select {
	case <-connected:
	case <-time.After(10 * time.Second):
		t.Error("there is no new connection")
	}
}

func TestATrialSurvivesOneTransientError(t *testing.T) {
	t.Parallel()
	var writes atomic.Int32
	s, _ := openS3(t, behind(t, func(w http.ResponseWriter, r *http.Request) bool {
		fails := r.Method == http.MethodPut && writes.Add(1) == 3
		if fails {
			new(cloud).fail(w, http.StatusInternalServerError, "InternalError")
		}
		return fails
	}))
	if _, err := s.Try(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestATrialEndsIfItsLargeUploadFailsEarly(t *testing.T) {
	t.Parallel()
	s, _ := openS3(t, behind(t, func(http.ResponseWriter, *http.Request) bool { return false }))
	s.FailLargeWrites()
	ended := make(chan error, 1)
	go func() {
		_, err := s.Try(context.WithoutCancel(t.Context()))
		ended <- err
	}()
	select {
	case err := <-ended:
		if err == nil || !strings.Contains(err.Error(), "an upload of") {
			t.Errorf("got %v", err)
		}
	case <-time.After(30 * time.Second):
		t.Error("the trial hangs")
	}
}
