package main

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// failingClient answers some requests, and then fails.
type failingClient struct{ answers int }

func (c *failingClient) ask(context.Context, bool) error {
	if c.answers == 0 {
		return io.ErrUnexpectedEOF
	}
	c.answers--
	return nil
}

func (*failingClient) close() {}

func TestLoadCountsFailedRequestsAndBrokenConnections(t *testing.T) {
	for name, c := range map[string]struct {
		lasting                 bool
		answers, failed, broken int
	}{
		"served":                  {lasting: true, answers: 5},
		"refused":                 {lasting: true, answers: 0, failed: 15},
		"broken":                  {lasting: true, answers: 2, failed: 9, broken: 3},
		"served, new connections": {answers: 1},
		"all refused":             {answers: 0, failed: 15},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := load{clients: 3, requests: 5, pause: time.Second, lasting: c.lasting}
			got := l.apply(t.Context(), func(context.Context, bool) (client, error) {
				return &failingClient{c.answers}, nil
			})
			if got.failed != c.failed || got.broken != c.broken {
				t.Errorf("%s: %d failed and %d broke, want %d and %d", name, got.failed, got.broken, c.failed, c.broken)
			}
		})
	}
}

func TestLoadEndsAlthoughTheServerNeverAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := steady(false)
		got := l.apply(t.Context(), func(ctx context.Context, _ bool) (client, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		})
		if got.failed != l.total() || !errors.Is(got.firstFailure, context.DeadlineExceeded) {
			t.Errorf("%d of %d requests failed, the first with %v", got.failed, l.total(), got.firstFailure)
		}
	})
}
