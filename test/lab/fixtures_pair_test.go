//go:build integration && upgrade && record

package lab

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/test/compat"
)

// hasPairs reports whether the edition knows pairs.
func (e edition) hasPairs() bool {
	return !slices.Contains(compat.Releases(), e.version) || slices.Contains(compat.PairReleases(), e.version)
}

// recordPair writes the archive that [compat.PairFixture] describes.
func recordPair(t *testing.T, e edition, mode pair.Mode) {
	s := barePairSite(t)
	s.config.FullRoot = e.fullRoot
	s.pairUp(e.path, mode)
	s.moveTo(s.vm1)
	s.failOver(s.vm1, mode)
	s.boot(s.vm1)
	s.moveTo(s.vm1)
	s.moveTo(s.vm2)

	time.Sleep(3 * detect) // for the reports and the measurements
	loser := askSocket(t, s.vm2, "/v1/status")
	s.failOver(s.vm2, mode)
	time.Sleep(3 * detect)
	winner := askSocket(t, s.vm1, "/v1/status")
	s.daemons[s.vm1].Kill()

	statuses := []json.RawMessage{json.RawMessage(winner), json.RawMessage(loser)}
	reported, err := json.MarshalIndent(map[string][]json.RawMessage{"statuses": statuses}, "", "\t")
	s.must(err)
	dir := t.TempDir()
	for _, h := range []*Host{s.vm1, s.vm2} {
		s.must(os.CopyFS(filepath.Join(dir, h.Name), os.DirFS(filepath.Join(h.Dir, "vipd"))))
	}
	s.must(packFixture(compat.PairFixture(e.version, mode), dir, reported))
}

// moveTo makes a host the holder, unless it is.
func (s *pairSite) moveTo(h *Host) {
	s.t.Helper()
	s.types(s.t, h, 0, "transfer", h.Name)
	settled(s.t, s.prober, h)
	s.ready()
}
