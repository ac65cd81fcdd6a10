package compat

import (
	"archive/zip"
	"bytes"
	"embed"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/control"
)

//go:embed testdata
var fixtures embed.FS

// Fixture is a copy of what a cluster of a released build has left on its disks. `sudo tools/fixtures COMMIT`
// records the archive of a release. Never record an archive again to make a test pass. The keys
// and tokens in the archives belong to no real cluster.
type Fixture struct {
	// Dir has the data directory of each host under the name of the host. If the cluster has a witness, it
	// also has [ServerDir] and [TokenFile].
	Dir string
	Reported
}

// The names in an archive, beside those of the hosts.
const (
	ReportedFile = "reported.json"
	ServerDir    = "witness-server" // the directory of `vipd witness serve`
	TokenFile    = "witness.key"    // with which the hosts use that server
	ServerTenant = "shop"           // the name of the cluster on that server
)

// MachineID is the machine-id under which the fixtures are recorded.
const MachineID = "0123456789abcdef0123456789abcdef"

// WatchdogTimeout is fencing.watchdog_timeout in the fixtures of the [ServiceReleases].
const WatchdogTimeout = 256 * time.Second

// Reported is what the released daemons said before they were stopped.
type Reported struct {
	Statuses []control.Status `json:"statuses"` // of each host
	Tokens   []control.Token  `json:"tokens"`
	Drills   []control.Drill  `json:"drills"`
	Unused   string           `json:"unused"` // a join token that is still good
}

// PairFixture names the fixture of a pair, for one of the [PairReleases]. After a takeover and two switchovers, vm2
// held and lost power. vm1 took over, and lost power before they met.
func PairFixture(release string, mode pair.Mode) string { return release + "-pair-" + string(mode) }

// Extract unpacks the fixture of a release, or a [PairFixture], into a directory of the test.
func Extract(t testing.TB, release string) Fixture {
	t.Helper()
	f := Fixture{Dir: t.TempDir()}
	packed, err := fixtures.ReadFile("testdata/" + release + ".zip")
	must(t, err)
	archive, err := zip.NewReader(bytes.NewReader(packed), int64(len(packed)))
	must(t, err)
	must(t, os.CopyFS(f.Dir, archive))
	text, err := os.ReadFile(filepath.Join(f.Dir, ReportedFile))
	must(t, err)
	must(t, json.Unmarshal(text, &f.Reported))
	return f
}

// Time returns when the fixture was recorded. Its certificates and tokens are good at that time.
func (f Fixture) Time() time.Time { return f.Statuses[0].Time }

// State returns the replicated state on the disk of the first host: its snapshot, and its log after that.
func (f Fixture) State(t testing.TB) cluster.State {
	t.Helper()
	return f.StateOf(t, "")
}

// GroupDir returns the directory of a group on the first host.
func (f Fixture) GroupDir(group string) string {
	if group == "" {
		return filepath.Join(f.Dir, f.Statuses[0].Node.Name)
	}
	return filepath.Join(f.GroupDir(""), "groups", group)
}

// StateOf is [Fixture.State] for any group.
func (f Fixture) StateOf(t testing.TB, group string) cluster.State {
	t.Helper()
	disk, err := datadir.Open(f.GroupDir(group), zap.NewNop())
	must(t, err)
	defer func() { must(t, disk.Close()) }()
	machine, index := cluster.NewMachine(nil), uint64(0)
	snapshots, err := disk.List()
	must(t, err)
	if len(snapshots) > 0 {
		meta, content, err := disk.Open(snapshots[0].ID)
		must(t, err)
		must(t, machine.Restore(content))
		index = meta.Index
	}
	last, err := disk.LastIndex()
	must(t, err)
	for i := index + 1; i <= last; i++ {
		var entry raft.Log
		if must(t, disk.GetLog(i, &entry)); entry.Type == raft.LogCommand {
			machine.Apply(&entry)
		}
	}
	return machine.State()
}

// Object returns the sealed object of a witness, as the server keeps it after the line with its version.
func (f Fixture) Object(t testing.TB, w cluster.Witness) []byte {
	t.Helper()
	file, err := os.ReadFile(filepath.Join(f.Dir, ServerDir, "clusters", ServerTenant, filepath.Base(w.URL)+".register"))
	must(t, err)
	_, sealed, _ := bytes.Cut(file, []byte("\n"))
	return sealed
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
