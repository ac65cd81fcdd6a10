package compat_test

import (
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/downtime"
	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/test/compat"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Each value that a release has stored must survive being read and written again. Package election runs
// members on the same data.
func TestNoStoredValueIsDropped(t *testing.T) {
	tier.CI(t)
	for _, release := range compat.Releases() {
		t.Run(release, func(t *testing.T) {
			f := compat.Extract(t, release)
			entries, snapshots := checkFixture(t, f)
			if entries < 100 || snapshots < len(f.Statuses) {
				t.Errorf("only %d entries and %d snapshots were checked", entries, snapshots)
			}
		})
	}
}

func TestPairsDropNoStoredValue(t *testing.T) {
	for _, release := range compat.PairReleases() {
		for _, mode := range pair.Modes() {
			name := compat.PairFixture(release, mode)
			entries, _ := checkFixture(t, compat.Extract(t, name))
			if entries < 20 {
				t.Errorf("%s: only %d entries were checked", name, entries)
			}
		}
	}
}

func checkFixture(t *testing.T, f compat.Fixture) (entries, snapshots int) {
	t.Helper()
	must(t, filepath.WalkDir(f.Dir, func(path string, _ fs.DirEntry, err error) error {
		switch filepath.Base(path) {
		case "events.jsonl":
			checkEvents(t, testkit.Read(t, path))
		case "raft.db":
			e, s := checkDisk(t, filepath.Dir(path))
			entries += e
			snapshots += s
		}
		return err
	}))
	return entries, snapshots
}

func checkDisk(t *testing.T, dir string) (entries, snapshots int) {
	t.Helper()
	disk, err := datadir.Open(dir, zap.NewNop())
	must(t, err)
	defer func() { must(t, disk.Close()) }()
	identity, err := disk.Get([]byte("vipd/identity"))
	must(t, err)
	compat.Survives[datadir.Identity](t, dir+": identity", identity)
	checkVote(t, disk)
	first, err := disk.FirstIndex()
	must(t, err)
	last, err := disk.LastIndex()
	must(t, err)
	for i := first; i <= last; i++ {
		var entry raft.Log
		if must(t, disk.GetLog(i, &entry)); entry.Type == raft.LogCommand {
			what := fmt.Sprintf("%s: entry %d", dir, i)
			if c := compat.Survives[cluster.Command](t, what, entry.Data); c.Claim != nil {
				checkRecord(t, what, *c.Claim)
			}
			entries++
		}
	}
	metas, err := disk.List()
	must(t, err)
	for _, meta := range metas {
		_, content, err := disk.Open(meta.ID)
		must(t, err)
		state, err := io.ReadAll(content)
		must(t, err)
		must(t, content.Close())
		for _, c := range compat.Survives[cluster.State](t, dir+": snapshot", state).Claims {
			checkRecord(t, dir+": snapshot", c)
		}
	}
	return entries, len(metas)
}

// checkRecord checks the JSON inside a claim that stands for newer state.
func checkRecord(t *testing.T, what string, c cluster.Claim) {
	t.Helper()
	what, text := what+": "+c.ID, []byte(strings.Join(c.Addresses["/record"], ""))
	switch {
	case len(text) == 0:
	case strings.HasPrefix(c.ID, "dirty:"):
		compat.Survives[dirty.Record](t, what, text)
	case c.ID == "service:stopped":
		compat.Survives[*cluster.Freeze](t, what, text)
	case c.ID == "service:outages":
		compat.Survives[[]downtime.Outage](t, what, text)
	case c.ID == "service:runs": // its type is internal to election, see TestDowntimeOfEachReleaseIsReadWhole
	default:
		t.Errorf("%s is of an unknown kind", what)
	}
}

func checkEvents(t *testing.T, text string) {
	t.Helper()
	read, err := events.Read(strings.NewReader(text))
	if want := strings.Count(text, "\n"); err != nil || len(read) != want {
		t.Errorf("%d of %d events were read: %v", len(read), want, err)
	}
	for line := range strings.Lines(text) {
		compat.Survives[events.Event](t, "events.jsonl", []byte(line))
	}
}

// checkVote checks that raft finds the last vote: a member that forgot it could vote twice in a term.
func checkVote(t *testing.T, disk datadir.Disk) {
	t.Helper()
	text, err := disk.Get([]byte("vipd/vote"))
	must(t, err)
	var stored struct {
		Term      uint64 `json:"term"`
		Candidate []byte `json:"candidate"`
	}
	must(t, json.Unmarshal(text, &stored))
	ballot := &lease.Ballot{StableStore: disk}
	term, err := ballot.GetUint64([]byte("LastVoteTerm"))
	must(t, err)
	candidate, err := ballot.Get([]byte("LastVoteCand"))
	must(t, err)
	if term == 0 || term != stored.Term || string(candidate) != string(stored.Candidate) {
		t.Errorf("the vote %s is read as term %d for %q", text, term, candidate)
	}
}
