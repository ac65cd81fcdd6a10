package fitness

import (
	"context"
	"strconv"

	"go.uber.org/zap"
)

// keyServiceFailed keeps [Condition.ServiceFailed] on this host's disk, since a reboot repairs no configuration.
const keyServiceFailed = "vipd/service-failed"

// ServiceFailed returns the last [Condition.ServiceFailed] that has reached the disk.
func (r *Reporter) ServiceFailed() bool {
	value, _ := r.store.Get([]byte(keyServiceFailed)) // a missing key says no
	return string(value) == "true"
}

// KeepServiceFailed stores each change until ctx is done. It may block on a hung disk.
func (r *Reporter) KeepServiceFailed(ctx context.Context) {
	for {
		select {
		case <-r.failureChanged:
		case <-ctx.Done():
			return
		}
		r.mu.Lock()
		failed := r.condition.ServiceFailed
		r.mu.Unlock()
		if err := r.store.Set([]byte(keyServiceFailed), []byte(strconv.FormatBool(failed))); err != nil {
			r.group.Log.Debug("cannot note whether the service has failed", zap.Error(err))
		}
	}
}
