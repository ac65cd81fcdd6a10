package doctor

import (
	"context"
	"time"

	"github.com/vipd/vipd/cmd/vipd/internal/inspection"
	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/store"
)

// ScriptWarnings returns the commands in the checks and hooks of this host that worked only under keepalived.
//
// Deprecated: [Host.Examine] reports them.
func ScriptWarnings(cfg *config.Config) []diag.Diagnostic { return inspection.OfHost(cfg).Scripts() }

// UnitWarnings returns what is unwise about the units that vipd or its hooks start on this host.
//
// Deprecated: [Host.Examine] reports that.
func UnitWarnings(ctx context.Context, cfg *config.Config) []diag.Diagnostic {
	return inspection.Units(ctx, cfg)
}

// ShortWatchdog returns a warning if the file allows the service more time to end than its watchdog does.
//
// Deprecated: [Host.Examine] reports that.
func ShortWatchdog(c *config.Config) error {
	if found := inspection.ShortWatchdog(c); len(found) > 0 {
		return found[0].Err()
	}
	return nil
}

// TryStore returns the problems of a witness's store. try is [OpenAndTry], except in tests.
//
// Deprecated: [Host.Examine] reports them.
func TryStore(
	ctx context.Context, at config.Witness, detect time.Duration,
	try func(context.Context, config.Witness) (store.Speed, error),
) (found []Finding) {
	subject := inspection.Subject{Config: new(config.Config), Witness: at, Detect: detect, TryStore: try}
	for _, d := range subject.Store(ctx) {
		found = append(found, Finding{Code: d.Code, What: d.Text, Why: inspection.StoreEffect, Remedy: d.Hint})
	}
	return found
}

// OpenAndTry tests a store from this host, which takes some seconds.
//
// Deprecated: use [store.Open], and call Try on the result.
func OpenAndTry(ctx context.Context, at config.Witness) (store.Speed, error) {
	return inspection.OpenAndTry(ctx, at)
}
