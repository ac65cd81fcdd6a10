package pki

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/rpc"
	"github.com/vipd/vipd/election/trust"
)

func TestFailedJoinsAreLimitedPerHostAndMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limiter joinLimiter
		from := rpc.Caller{Host: "10.11.12.5"}
		for range MaxFailedJoins {
			if err := limiter.allowed(from); err != nil {
				t.Fatal(err)
			}
			limiter.failed(from)
		}
		if limiter.allowed(from) == nil {
			t.Error("the host may try once more")
		}
		withSecret := rpc.Caller{Protocol: trust.Form, Host: from.Host}
		if err := errors.Join(limiter.allowed(withSecret), limiter.allowed(rpc.Caller{Host: "10.11.12.6"})); err != nil {
			t.Errorf("a host with the secret, or another host: %v", err)
		}
		time.Sleep(JoinLimitWindow)
		if err := limiter.allowed(from); err != nil {
			t.Errorf("a minute later: %v", err)
		}
	})
}
