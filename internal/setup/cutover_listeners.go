package setup

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/wait"
)

// dyingTime is how long a service that ends with keepalived may take to close its sockets.
const dyingTime = time.Second

// noteListeners runs at the start and before keepalived ends, and keeps what listens at both times. Anything else is
// vipd's own, or short-lived.
func (r *cutoverRun) noteListeners(context.Context) error {
	now, err := r.Site.Listeners(r.keepalived)
	if r.hasListeners {
		now = slices.DeleteFunc(now, func(name string) bool { return !slices.Contains(r.listeners, name) })
	}
	r.listeners = now
	r.hasListeners = true
	return err
}

// verifyListeners fails if a service has ended with keepalived. That is then started again, and so are its scripts.
func (r *cutoverRun) verifyListeners(ctx context.Context) error {
	if !r.isKilled || len(r.listeners) == 0 {
		return nil
	}
	wait.Sleep(ctx, dyingTime)
	return r.Await(ctx, "the service to listen", func(context.Context) error {
		now, err := r.Site.Listeners(r.keepalived)
		lost := slices.DeleteFunc(slices.Clone(r.listeners), func(name string) bool { return slices.Contains(now, name) })
		if err != nil || len(lost) == 0 {
			return err
		}
		return hint.New("since keepalived has ended, nothing listens on "+strings.Join(lost, ", "),
			"run that service in a unit of its own, which does not need keepalived, and repeat the command")
	})
}
