package peerport

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestUnauthenticatedConnectionTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		s := newUnauthenticated(ours)
		began := time.Now()
		_ = s.SetDeadline(time.Time{}) // as a server of the connection might do
		if _, err := s.Read(make([]byte, 1)); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("read: %v", err)
		}
		if took := time.Since(began); took != unauthenticatedTimeout {
			t.Errorf("closed after %v, want %v", took, unauthenticatedTimeout)
		}
		_, _ = s.Close(), theirs.Close()
	})
}

func TestUnauthenticatedConnectionHasAReadLimit(t *testing.T) {
	tests := map[string]struct {
		known bool
		want  error
	}{
		"an outsider": {false, errReadLimit},
		"a member":    {true, nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ours, theirs := net.Pipe()
				s := newUnauthenticated(ours)
				defer s.Close()
				if test.known {
					s.liftLimits()
				}
				go func() {
					_, _ = theirs.Write(make([]byte, 2*maxUnauthenticated))
					_ = theirs.Close()
				}()
				heard, err := io.Copy(io.Discard, s)
				if !errors.Is(err, test.want) {
					t.Errorf("after %d bytes: %v, want %v", heard, err, test.want)
				}
				if !test.known && heard > maxUnauthenticated {
					t.Errorf("%d bytes were heard", heard)
				}
				_, _ = s.Close(), theirs.Close()
			})
		})
	}
}
