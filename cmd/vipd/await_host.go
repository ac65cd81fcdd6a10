package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/services/systemd"
)

const hostInterval = 500 * time.Millisecond

// awaitHost repeats load while the host lacks something that may still come, such as node.address. It calls waits with
// each new reason, and keeps systemd waiting for the start.
func awaitHost(ctx context.Context, load func() error, waits func(error)) error {
	said := ""
	for {
		err := load()
		problems, _ := errors.AsType[*config.Errors](err)
		if problems == nil || problems.Prevents() != config.StartingNow {
			return err
		}
		if said != err.Error() {
			said = err.Error()
			waits(err)
		}
		// at worst the start is repeated
		_, _ = sd.SdNotify(false, fmt.Sprintf("STATUS=waiting: %s\nEXTEND_TIMEOUT_USEC=%d",
			problems.Problems[0].Message, time.Minute.Microseconds()))
		select {
		case <-time.After(hostInterval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// isRetried reports whether systemd has started this process after a failure. No command waits for such a start, whereas
// `systemctl start` and the boot should learn of a problem at once.
func isRetried(ctx context.Context, file string) bool {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	s, err := systemd.Bus{}.State(ctx, config.Unit(strings.TrimSuffix(filepath.Base(file), ".yaml"))+".service")
	return err == nil && s.Restarts > 0
}
