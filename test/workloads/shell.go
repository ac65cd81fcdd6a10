package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// run runs a bash script on a host, and returns its output. Each of its commands must succeed.
func run(ctx context.Context, on *lab.System, script string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 4*patience)
	defer cancel()
	r, err := on.Type(ctx, "set -e\n"+script)
	if err == nil && r.Code != 0 {
		output := strings.Join(strings.Fields(r.Stdout+" "+r.Stderr), " ")
		err = fmt.Errorf("%s# %.60q: exit code %d: %s", on.Host, script, r.Code, output)
	}
	return r.Stdout, err
}

// write returns a command that replaces a file.
func write(path, text string) string {
	return fmt.Sprintf("install -D -m 644 /dev/null %s\n%s", path, appendTo(path, text))
}

// appendTo returns a command that adds lines to a file.
func appendTo(path, text string) string {
	return fmt.Sprintf("cat >>%s <<'END'\n%s\nEND\n", path, strings.Trim(text, "\n"))
}

// eventually calls f until it succeeds, for at most [patience].
func eventually(ctx context.Context, f func() error) error {
	return lab.Eventually(ctx, patience, 250*time.Millisecond, f)
}
