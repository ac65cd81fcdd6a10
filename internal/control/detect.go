package control

import "time"

// Detect is the failure detection time: how long a holder may be unreachable
// before a failover.
type Detect struct {
	Detect Millis `json:"detect_ms"`
}

func (d Detect) check() error {
	if detect := d.Detect.Duration(); detect < 50*time.Millisecond || detect > time.Minute {
		return UsageError("give a duration from 50ms to 1m", "detect cannot be %s", detect)
	}
	return nil
}
