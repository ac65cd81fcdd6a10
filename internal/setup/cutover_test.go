package setup

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/vipd/vipd/internal/cutover"
)

const withVRRP = "vrrp_instance VI_1 {}"

// underKeepalived returns keepalived's master, and its cutover.
func underKeepalived(t *testing.T) (*machine, Cutover) {
	t.Helper()
	m := newMachine(t)
	m.units[keepalivedUnit] = newUnit(keepalivedUnit, "active", "enabled", nil)
	dir := filepath.Dir(m.File)
	c := Cutover{
		Host: m.Host, IsMaster: true, Trial: cutover.TrialOf(filepath.Join(dir, "vipd.sock")),
		TakeOver:       func(context.Context) error { return m.change() },
		KeepalivedFile: filepath.Join(dir, "keepalived.conf"),
	}
	if err := os.WriteFile(c.KeepalivedFile, []byte(withVRRP), 0o600); err != nil {
		t.Fatal(err)
	}
	return m, c
}

func TestCutoverStopsKeepalivedOnlyAfterVipdHolds(t *testing.T) {
	m, c := underKeepalived(t)
	m.enter = func(context.Context) error {
		if !c.Trial.IsOn() || slices.Contains(m.calls, "kill "+keepalivedUnit) {
			t.Errorf("trial %t after %q", c.Trial.IsOn(), m.calls)
		}
		return nil
	}
	if _, err := c.Do(t.Context()); err != nil {
		t.Fatal(err)
	}
	old := m.units[keepalivedUnit]
	if old.running() || old.enabled() || !m.units[m.Unit].enabled() || m.cluster == "" || c.Trial.IsOn() {
		t.Error(m.state())
	}
}

func TestCutoverOfABackupFormsNoCluster(t *testing.T) {
	m, c := underKeepalived(t)
	c.IsMaster = false
	if _, err := c.Do(t.Context()); err != nil || m.cluster != "" || m.units[keepalivedUnit].running() {
		t.Error(err, m.state())
	}
}

// Each change fails in turn. The cutover in which none is left to fail is rolled back by the operator.
func TestCutoverReturnsToKeepalivedFromEveryStep(t *testing.T) {
	for _, balancer := range []string{"", "virtual_server 10.11.12.20 80 {}"} {
		for failing, finished := 1, false; !finished; failing++ {
			m, c := underKeepalived(t)
			c.Balancer = balancer
			before := m.state()
			m.before = func() error {
				if m.changes == failing && !finished {
					return errFailing
				}
				return nil
			}
			_, err := c.Do(t.Context())
			finished = err == nil
			if finished {
				_, err = c.RollBack(t.Context())
			}
			m.cluster = "" // it goes with the data directory
			text, _ := os.ReadFile(c.KeepalivedFile)
			if m.state() != before || string(text) != withVRRP || finished && err != nil {
				t.Errorf("change %d, balancer %q: %v\n%s\nwant\n%s", failing, balancer, err, m.state(), before)
			}
		}
	}
}

func TestRollbackSparesTheDataOfOtherInstances(t *testing.T) {
	m, c := underKeepalived(t)
	files := fstest.MapFS{"db.yaml": {}, "data/db/raft.db": {}, "data/raft.db": {}, "data/snapshots/1": {}}
	if err := os.CopyFS(filepath.Dir(m.File), files); err != nil {
		t.Fatal(err)
	}
	_, err := c.RollBack(t.Context())
	left, _ := os.ReadDir(m.DataDir)
	if err != nil || len(left) != 1 || left[0].Name() != "db" {
		t.Errorf("left: %v, %v", left, err)
	}
}
