package health

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Link checks that a network interface has carrier.
type Link struct {
	Name string
}

func (l Link) try(context.Context) error { return l.carrier("/sys/class/net") }

// SetLinkTolerance names the function that returns how long the interface of a [Link] check may be without
// carrier before the check fails. Call it before Run.
func (m *Monitor) SetLinkTolerance(tolerance func() time.Duration) { m.linkTolerance = tolerance }

// awaitLink waits for the tolerance if c is a Link check, and reports whether to run c again.
func (m *Monitor) awaitLink(ctx context.Context, c Check) bool {
	if _, ok := c.Probe.(Link); !ok || m.linkTolerance == nil {
		return false
	}
	select {
	case <-time.After(m.linkTolerance()):
		return true
	case <-ctx.Done():
		return false
	}
}

// onlyLinksFail reports whether all checks that make the host unhealthy are Link checks.
func (m *Monitor) onlyLinksFail() bool {
	return !slices.ContainsFunc(m.states, func(w *checkState) bool {
		_, link := w.runner.check.Probe.(Link)
		return !link && !w.result.Healthy && w.result.Weight == 0 && !w.result.Holder
	})
}

// carrier reads the interface's state from sysfs
// (Documentation/ABI/testing/sysfs-class-net). Some drivers leave operstate
// "unknown" although the interface has carrier.
func (l Link) carrier(links string) error {
	folder := filepath.Join(links, l.Name)
	state, err := os.ReadFile(filepath.Join(folder, "operstate"))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s does not exist", l)
	}
	if err != nil {
		return err
	}
	operational := strings.TrimSpace(string(state))
	if operational == "up" {
		return nil // reading the carrier file can block while the kernel changes interfaces
	}
	carrier, err := os.ReadFile(filepath.Join(folder, "carrier"))
	if err != nil || strings.TrimSpace(string(carrier)) != "1" { // EINVAL while administratively down
		return fmt.Errorf("%s has no carrier, its state is %s", l, operational)
	}
	return nil
}
