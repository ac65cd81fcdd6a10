package program

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// outputTimeout is the timeout of [Output].
const outputTimeout = 30 * time.Second

// Output runs a program and returns its combined standard output and standard
// error. It kills the program after 30 s or when ctx is done. On failure the
// error includes the output.
func Output(ctx context.Context, argv ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, outputTimeout)
	defer cancel()
	var out strings.Builder
	p, err := Start(Command{Argv: argv}, &out)
	if err == nil {
		err = p.Wait(ctx, time.Second)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(argv, " "), err, out.String())
	}
	return out.String(), nil
}
