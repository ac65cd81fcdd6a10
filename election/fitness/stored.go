package fitness

import (
	"context"
	"strconv"
	"strings"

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

// keyKilledUnits keeps the units that vipd has killed on this host and that have not started since, since what they
// have left may outlast a reboot.
const keyKilledUnits = "vipd/killed-units"

// KilledUnits returns the last argument of [Reporter.StoreKilledUnits].
func (r *Reporter) KilledUnits() []string {
	value, _ := r.store.Get([]byte(keyKilledUnits)) // a missing key says none
	return strings.Fields(string(value))
}

// StoreKilledUnits writes the names of units to this host's disk. It may block on a hung one.
func (r *Reporter) StoreKilledUnits(units []string) error {
	return r.store.TrySet([]byte(keyKilledUnits), []byte(strings.Join(units, " ")))
}
