//go:build upgrade && record

package lab

import (
	"archive/zip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/compat"
)

// TestRecordFixture writes the fixtures of the commit FROM. It takes up to five minutes, since raft decides when it
// writes a snapshot:
//
//	sudo tools/fixtures ff67d76
func TestRecordFixture(t *testing.T) {
	if os.Getenv("FROM") == "" {
		t.Fatal("name a released commit with FROM")
	}
	e := buildCommit(t, os.Getenv("FROM"))
	t.Run("data", func(t *testing.T) {
		t.Parallel()
		recordData(t, onFixedMachine(t, e))
	})
	if e.canRestart() {
		t.Run("restart", func(t *testing.T) {
			t.Parallel()
			recordRestarts(t, e)
		})
	}
	if e.hasPairs() {
		for _, mode := range pair.Modes() {
			t.Run("pair-"+string(mode), func(t *testing.T) {
				t.Parallel()
				recordPair(t, onFixedMachine(t, e), mode)
			})
		}
	}
}

// canRestart reports whether the edition has `vipd restart`.
func (e edition) canRestart() bool {
	return !slices.Contains(compat.Releases(), e.version) || slices.Contains(compat.RestartReleases(), e.version)
}

// recordData has a cluster store all that it can store, and writes the archive for [compat.Extract].
func recordData(t *testing.T, e edition) {
	later := e.version != compat.FirstRelease // has groups, the witness, drills and scheduled transfers
	f, stuck := features{groups: later, witness: later}, filepath.Join(t.TempDir(), "stuck")
	if e.recordsServices() {
		f.groupKeys, e = serviceKeys(stuck), withMockWatchdog(t, e)
	}
	m := newMixed(t, f, e)
	first, last := m.Hosts[0], m.Hosts[len(m.Hosts)-1]
	var reported struct { // the JSON of the release, not that of today
		Statuses []json.RawMessage `json:"statuses"`
		Tokens   json.RawMessage   `json:"tokens"`
		Drills   json.RawMessage   `json:"drills,omitempty"`
		Unused   string            `json:"unused"`
	}
	// Each kind of entry is written before the snapshot and after it.
	operate := func() {
		m.types(t, first, 0, "thaw")
		m.types(t, last, 0, m.in("", "resume")...)
		if later {
			m.types(t, first, 0, m.in("", "transfer", "--cancel")...)
		}
		m.switchover(t, last)
		if later {
			m.types(t, first, 0, m.in("", "drill", "transfer", "--yes")...)
		}
		m.switchover(t, first)
		m.types(t, first, 0, "token", "create")
		var tokens []control.Token // the newest first
		if err := json.Unmarshal([]byte(askSocket(t, first, "/v1/tokens")), &tokens); err != nil {
			t.Fatal(err)
		}
		m.types(t, first, 0, "token", "revoke", tokens[0].ID)
		reported.Unused = m.types(t, first, 0, "token", "create", "--uses", "2")
		if later {
			m.types(t, first, 0, m.in("", "transfer", last.Name, "--at", time.Now().Add(20*time.Hour).Format(time.RFC3339))...)
		}
		m.types(t, last, 0, m.in("", "pause")...)
		m.types(t, first, 0, "freeze")
	}
	changeDetect := func(to time.Duration) {
		if later && e.version != compat.SecondRelease {
			m.types(t, first, 0, "detect", to.String())
		}
	}
	if e.canRestart() { // came in the same release as the restore marks
		m.restoreFromBackup(t, last)
	}
	operate()
	changeDetect(detect * 6 / 5)
	changeDetect(detect) // a switchover waits for a status without warnings, so the files must be right
	m.awaitSnapshots(t)
	operate()
	changeDetect(detect * 3 / 2)
	if later {
		m.types(t, last, 0, m.in("db", "pause")...)
		reported.Drills = json.RawMessage(askSocket(t, first, "/v1/drills"))
	}
	if e.recordsServices() {
		m.setServiceModes(t, stuck)
	}
	time.Sleep(detect) // for the reports and the measurements
	reported.Tokens = json.RawMessage(askSocket(t, first, "/v1/tokens"))
	for _, h := range m.Hosts {
		reported.Statuses = append(reported.Statuses, json.RawMessage(askSocket(t, h, "/v1/status")))
	}
	text, err := json.MarshalIndent(reported, "", "\t")
	if err != nil {
		t.Fatal(err)
	}
	if e.recordsServices() {
		m.daemons[last].Kill()
		m.daemons[first].Kill() // so that it stays dirty
	}
	if err := m.archive(e.version, text); err != nil {
		t.Fatal(err)
	}
}

// onFixedMachine wraps the program, so that it sees [compat.MachineID] and no hardware UUID.
func onFixedMachine(t *testing.T, e edition) edition {
	t.Helper()
	dir := t.TempDir()
	id, script := filepath.Join(dir, "machine-id"), filepath.Join(dir, "vipd")
	text := fmt.Sprintf(`#!/bin/sh
exec unshare --mount sh -ec '
mount --bind %s /etc/machine-id
[ ! -e /sys/class/dmi/id/product_uuid ] || mount --bind /dev/null /sys/class/dmi/id/product_uuid
exec %s "$@"' vipd "$@"
`, id, e.path)
	if err := errors.Join(os.WriteFile(id, []byte(compat.MachineID+"\n"), 0o644), os.WriteFile(script, []byte(text), 0o755)); err != nil {
		t.Fatal(err)
	}
	e.path, e.fullRoot = script, true // the wrapper mounts
	return e
}

func askSocket(t *testing.T, h *Host, path string) string {
	t.Helper()
	out, err := h.Run(t.Context(), "curl", "-sSf", "--unix-socket", filepath.Join(h.Dir, "vipd.sock"), "http://vipd"+path)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// restoreFromBackup restores the data directory of h, so that its marks record a restore, and then a second run.
func (m *mixed) restoreFromBackup(t *testing.T, h *Host) {
	t.Helper()
	data, backup := filepath.Join(h.Dir, "vipd"), filepath.Join(h.Dir, "backup")
	for _, whileStopped := range []func() error{
		func() error { return copyDataDir(t, backup, data) },
		func() error { return copyDataDir(t, data, backup) },
		func() error { return nil },
	} {
		if err := errors.Join(m.daemons[h].Stop(), whileStopped()); err != nil {
			t.Fatal(err)
		}
		m.start(t, h, m.runs[h])
		m.switchover(t, h) // progress, for which the peer gets a new mark
		m.switchover(t, m.Others(h)[0])
	}
}

// awaitSnapshots fills the log, and waits until each host has written a snapshot.
func (m *mixed) awaitSnapshots(t *testing.T) {
	t.Helper()
	for range 70 {
		m.types(t, m.Hosts[0], 0, "thaw")
		m.types(t, m.Hosts[0], 0, "freeze")
	}
	for _, h := range m.Hosts {
		err := WaitFor(5*time.Minute, func() (bool, error) {
			found, err := filepath.Glob(filepath.Join(h.Dir, "vipd", "snapshots", "*[0-9]", "state.bin"))
			return len(found) > 0, err
		})
		if err != nil {
			t.Fatalf("no snapshot on %s: %v", h, err)
		}
	}
}

// archive stops all daemons, the holder last so that nothing moves, and packs what they have stored.
func (m *mixed) archive(name string, reported []byte) error {
	dir := filepath.Join(m.Dir, "fixture")
	for _, h := range append(m.Others(m.Hosts[0]), m.Hosts[0]) {
		if err := errors.Join(m.daemons[h].Stop(), os.CopyFS(filepath.Join(dir, h.Name), os.DirFS(filepath.Join(h.Dir, "vipd")))); err != nil {
			return err
		}
	}
	if m.witness {
		err := errors.Join(m.server.Stop(), os.CopyFS(filepath.Join(dir, compat.ServerDir), os.DirFS(m.serverDir())),
			os.Rename(filepath.Join(m.Client.Dir, compat.TokenFile), filepath.Join(dir, compat.TokenFile)))
		if err != nil {
			return err
		}
	}
	return packFixture(name, dir, reported)
}

// packFixture writes the archive for [compat.Extract].
func packFixture(name, dir string, reported []byte) error {
	if err := os.WriteFile(filepath.Join(dir, compat.ReportedFile), reported, 0o600); err != nil {
		return err
	}
	out, err := os.Create(filepath.Join("..", "compat", "testdata", name+".zip"))
	if err != nil {
		return err
	}
	packed := zip.NewWriter(out)
	return errors.Join(packed.AddFS(os.DirFS(dir)), packed.Close(), out.Close())
}
