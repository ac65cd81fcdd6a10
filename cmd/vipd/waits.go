package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/setup"
)

// sayWaits returns a context in which a slow command says on stderr what it waits for.
func sayWaits(ctx context.Context, stderr io.Writer) context.Context {
	return control.WithProgress(ctx, func(what string) {
		_, _ = fmt.Fprintln(stderr, "waiting for "+display.Plain(what)) // the command goes on without it
	})
}

// executeWithProgress is [setup.Execute], and names a program that takes long.
func executeWithProgress(ctx context.Context, argv ...string) (string, error) {
	ctx, end := control.BeginProgress(ctx, "`"+strings.Join(argv, " ")+"`")
	defer end()
	return setup.Execute(ctx, argv...)
}
