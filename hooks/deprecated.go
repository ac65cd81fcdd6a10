package hooks

import (
	"context"

	"github.com/vipd/vipd/internal/program"
)

// Aliases for names from release 0.1.0 that have since moved or changed.

// User is the earlier name of [program.User].
//
// Deprecated: Use [program.User].
type User = program.User

// Run is the earlier name of [Runner.Notify].
//
// Deprecated: Use [Runner.Notify].
func (r *Runner) Run(ctx context.Context, e Event) error { return r.Notify(ctx, e) }
