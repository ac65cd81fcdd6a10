//go:build integration

package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/zap"

	"github.com/vipd/vipd/election/datadir"
)

// A killed daemon leaves the address bound. The next daemon takes the address off first, even if
// that daemon then can't start.
func TestADaemonThatCannotStartTakesOffWhatTheOneBeforeLeft(t *testing.T) {
	ownNetwork(t)
	dir := t.TempDir()
	ip(t, "address", "add", "10.11.12.4/24", "dev", "lo")
	ip(t, "address", "add", "42.159.241.126/32", "dev", "lo")
	file, data := filepath.Join(dir, "vipd.yaml"), filepath.Join(dir, "data")
	write(t, file, fmt.Sprintf("node: {name: vm1, address: 10.11.12.4}\nvip: {interface: lo, addresses: [42.159.241.126]}\n"+
		"data_dir: %s\nsocket: %s/sock\n", data, dir))
	disk, err := datadir.Open(data, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(disk.Set([]byte("vipd/identity"), []byte("is damaged")), disk.Close()); err != nil {
		t.Fatal(err)
	}
	if out := vipd(t, "run", "--config", file); out.Code == 0 || !strings.Contains(out.Stderr, "identity") {
		t.Errorf("it ran: %+v", out)
	}
	if found := fmt.Sprint(addresses(t)); strings.Contains(found, "42.159.241.126") || !strings.Contains(found, "10.11.12.4") {
		t.Errorf("lo has %s", found)
	}
}
