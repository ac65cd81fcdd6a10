package setup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/testkit"
)

var errRefused = errors.New("refused")

// create makes a file with its directories. Its content is its path.
func create(t *testing.T, path string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(path), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestRollbackRemovesOnlyTheDataThatTheSetupAdded(t *testing.T) {
	m := newMachine(t)
	in := func(name string) string { return filepath.Join(m.DataDir, name) }
	earlier, added := []string{in("backup"), in("snapshots/1")}, []string{in("backup.new"), in("raft/log")}
	for _, path := range earlier {
		create(t, path)
	}
	m.enter = func(context.Context) error {
		for _, path := range added {
			create(t, path)
		}
		return errRefused
	}
	if _, err := Run(t.Context(), serving(), m.Host); !errors.Is(err, errRefused) {
		t.Fatal(err)
	}
	for _, path := range earlier {
		if got := testkit.Read(t, path); got != path {
			t.Errorf("%s contains %q", path, got)
		}
	}
	if left, err := os.ReadDir(m.DataDir); len(left) != len(earlier) {
		t.Errorf("the directory contains %v (%v)", left, err)
	}
}

func TestRollbackStopsOnlyTheUnitsThatTheSetupStarted(t *testing.T) {
	m := newMachine(t)
	m.units[m.Unit]["Wants"] += " vipd-scripts.socket"
	m.units["vipd-scripts.socket"] = newUnit("vipd-scripts.socket", "active", "static", nil)
	m.enter = func(context.Context) error { m.calls = nil; return errRefused }
	_, err := Run(t.Context(), serving(), m.Host)
	if got := m.actions(); !errors.Is(err, errRefused) || got != "Leave, stop vipd, stop vipd-close vipd, reset-failed vipd-close vipd, Release, disable vipd" {
		t.Errorf("%v after %s", err, got)
	}
}

func TestRollbackLeavesTheDataOfAMember(t *testing.T) {
	m := newMachine(t)
	m.setUp(t, serving())
	written := filepath.Join(m.DataDir, "snapshot")
	m.units[m.Unit]["ActiveState"] = "inactive"
	m.enter = func(context.Context) error { create(t, written); return errRefused }
	if _, err := Run(t.Context(), serving(), m.Host); !errors.Is(err, errRefused) || !testkit.Exists(written) {
		t.Errorf("%v; the data is there: %t", err, testkit.Exists(written))
	}
}

func TestRollbackRemovesANewConfigurationDirectory(t *testing.T) {
	m := newMachine(t)
	m.File = filepath.Join(t.TempDir(), "vipd", "vipd.yaml")
	m.enter = func(context.Context) error { return errRefused }
	if _, err := Run(t.Context(), serving(), m.Host); !errors.Is(err, errRefused) || testkit.Exists(filepath.Dir(m.File)) {
		t.Errorf("%v; the directory is there: %t", err, testkit.Exists(filepath.Dir(m.File)))
	}
}

func TestRollbackReportsWhatItCannotUndo(t *testing.T) {
	// block replaces a directory with a file.
	block := func(dir string) { os.RemoveAll(dir); create(t, dir) }
	for name, test := range map[string]struct {
		existing string // a file from before the setup
		happens  func(m *machine, root string)
	}{
		"a service does not start":  {"etc/other", func(m *machine, _ string) { m.failing = "start nginx.service" }},
		"the gate stays":            {"etc/other", func(m *machine, _ string) { m.failing = "Release" }},
		"the new file stays":        {"etc/other", func(_ *machine, root string) { block(root + "/etc") }},
		"the new directory is used": {"other", func(_ *machine, root string) { create(t, root+"/etc/other") }},
		"new data stays":            {"other", func(_ *machine, root string) { block(root + "/lib") }},
		"added data stays":          {"lib/data/other", func(_ *machine, root string) { block(root + "/lib") }},
	} {
		m, root := newMachine(t), t.TempDir()
		m.File, m.DataDir = root+"/etc/vipd.yaml", root+"/lib/data"
		create(t, filepath.Join(root, test.existing))
		m.enter = func(context.Context) error { test.happens(m, root); return errRefused }
		_, err := Run(t.Context(), serving("nginx.service"), m.Host)
		if d, _ := diag.Of(err); d.Code != diag.CodeSetupIncomplete {
			t.Errorf("%s: %v", name, err)
		}
	}
}
