package fitness

import "strings"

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
	return r.store.Set([]byte(keyKilledUnits), []byte(strings.Join(units, " ")))
}
