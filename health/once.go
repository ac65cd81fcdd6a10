package health

import "context"

// Once tries p a single time, with the timeout of [Watch].
func Once(ctx context.Context, p Probe) error { return once(ctx, p) }
