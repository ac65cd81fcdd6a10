package compat

import (
	"encoding/json"
	"testing"
)

// Restart is what the daemon of a release has passed to its successor in `vipd restart`. It is recorded with the
// [Fixture], and likewise never again.
type Restart struct {
	Host     string          `json:"host"`
	Config   string          `json:"config"`   // the text of /etc/vipd/vipd.yaml
	Plan     json.RawMessage `json:"plan"`     // what `vipd successor` has printed for that file
	Manifest json.RawMessage `json:"manifest"` // the content of the inherited descriptor
}

// RestartFile returns the name of the file in testdata that has the restarts of a release.
func RestartFile(release string) string { return release + "-restart.json" }

// Restarts returns the recorded restarts of one of the [RestartReleases].
func Restarts(t testing.TB, release string) (all []Restart) {
	t.Helper()
	text, err := fixtures.ReadFile("testdata/" + RestartFile(release))
	must(t, err)
	if must(t, json.Unmarshal(text, &all)); len(all) == 0 {
		t.Fatalf("%s is empty", RestartFile(release))
	}
	return all
}

// Record returns the daemon's part of the manifest.
func (r Restart) Record(t testing.TB) []byte {
	t.Helper()
	var manifest struct {
		Record json.RawMessage `json:"record"`
	}
	must(t, json.Unmarshal(r.Manifest, &manifest))
	return manifest.Record
}
