package control

import (
	"context"
	"net/http"
	"time"
)

// Tuner is a [Daemon] that can change detect on a running cluster.
type Tuner interface {
	// SetDetect blocks until this host uses the new value. If ctx ends first, the change continues.
	SetDetect(context.Context, Detect) error
}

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

// SetDetect implements [Tuner].
func (c *Client) SetDetect(ctx context.Context, d Detect) error {
	_, err := exchange[done](ctx, c, http.MethodPost, "detect", d)
	return err
}
