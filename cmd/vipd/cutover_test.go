//go:build integration

package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/test/tier"
)

// `make takeover` runs the whole command, with keepalived and systemd.
func TestTrialLeavesTheVIPToItsOwnerUntilItEnds(t *testing.T) {
	tier.CI(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	file := theHost(t)
	cfg, err := config.Load(file)
	must(err)
	address := cfg.VIP.Addresses[0].Prefix.String()
	bound := func() string {
		out, err := exec.CommandContext(t.Context(), "ip", "-o", "address", "show", "to", address).Output()
		must(err)
		return string(out)
	}
	ip(t, "address", "add", address, "dev", "lo")
	foreign := bound()
	c := &cutoverDaemon{setupDaemon: setupDaemon{client: control.NewClient(cfg.Socket, "vipd")}, cfg: cfg, command: &cobra.Command{}, isMaster: true}
	must(c.plan().Trial.Begin())
	d := start(t, file, nil)
	d.answers("init")
	must(c.awaitHolder(t.Context()))
	if status := d.answers("status"); !strings.Contains(status, string(diag.CodeCutoverUnfinished)) || bound() != foreign {
		t.Errorf("in the trial: %s\n%s", bound(), status)
	}
	must(c.plan().Trial.End())
	must(c.takeOver(t.Context()))
	if own := bound(); own == "" || strings.Contains(own, "forever") {
		t.Errorf("after the trial: %q", own)
	}
}
