package health

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Link checks that a network interface has carrier.
type Link struct {
	Name string
}

func (l Link) try(context.Context) error { return l.carrier("/sys/class/net") }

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
