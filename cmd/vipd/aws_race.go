//go:build race

package main

import "context"

// withAWS leaves the driver out under the race detector, for which the SDK would take minutes to compile.
func withAWS(ctx context.Context) context.Context { return ctx }
