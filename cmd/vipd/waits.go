package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/internal/report/progress"
	"github.com/vipd/vipd/internal/setup"
)

// sayWaits returns a context in which a slow command says on stderr what it waits for.
func sayWaits(ctx context.Context, stderr io.Writer) context.Context {
	return progress.WithListener(ctx, func(what string) {
		_, _ = fmt.Fprintln(stderr, "waiting for "+control.Plain(what)) // the command goes on without it
	})
}

// executeWithProgress is [setup.Execute], and names a program that takes long.
func executeWithProgress(ctx context.Context, argv ...string) (string, error) {
	ctx, end := progress.Begin(ctx, "`"+strings.Join(argv, " ")+"`")
	defer end()
	return setup.Execute(ctx, argv...)
}
