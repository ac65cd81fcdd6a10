package peerport

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/vipd/vipd/test/tier"
)

func TestARefusalIsLoggedOnceForEachReason(t *testing.T) {
	var c refusals
	now := time.Now()
	for i, step := range []struct {
		host, reason string
		after        time.Duration
		want         string
	}{
		{"10.11.12.5", "no TLS", 0, "no TLS"},
		{"10.11.12.5", "no TLS", 0, ""},
		{"10.11.12.5", "removed", 0, "removed"},
		{"10.11.12.5", "no TLS", 0, ""}, // by turns
		{"10.11.12.6", "no TLS", 0, "no TLS"},
		{"10.11.12.5", "no TLS", refusalWindow, "no TLS"},
	} {
		now = now.Add(step.after)
		if got := c.shouldLog(step.host, errors.New(step.reason), now); got != step.want {
			t.Errorf("step %d: got %q, want %q", i, got, step.want)
		}
	}
}

func TestWhoSaysSomethingElseEachTimeDoesNotFillTheLog(t *testing.T) {
	tier.CI(t)
	tests := map[string]struct{ hosts, want int }{
		"one host":   {1, maxRefusalsOfHost},
		"many hosts": {1000, maxRefusals},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var c refusals
			told := 0
			for i := range 10_000 {
				long := fmt.Errorf("%d%s", i, strings.Repeat("ü", 1000))
				text := c.shouldLog(fmt.Sprint(i%test.hosts), long, time.Unix(0, 0))
				if utf8.RuneCountInString(text) > 300 {
					t.Fatalf("%d characters", utf8.RuneCountInString(text))
				}
				if text != "" {
					told++
				}
			}
			if told != test.want {
				t.Errorf("told %d times, want %d", told, test.want)
			}
		})
	}
}
