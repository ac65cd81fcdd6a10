package election

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// stoppedMember makes the files of a member with several snapshots. The log begins after the older
// snapshots.
func stoppedMember(t *testing.T) (cfg Config, dir string, st cluster.State) {
	t.Helper()
	w := newNetwork()
	h := newHost(t, w, 1, defaultDetect)
	h.start()
	if _, err := h.node.Joiner.Init(t.Context()); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		for range 100 {
			write(h)
		}
		if err := h.node.group.Raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
	}
	st = h.node.group.Machine.State()
	if err := h.halt(); err != nil {
		t.Fatal(err)
	}
	cfg = h.cfg
	cfg.Log = zap.NewNop()
	return cfg, h.dir, st
}

// opened opens a member on a directory, and returns the replicated state of that member.
func opened(t *testing.T, cfg Config, dir string) (cluster.State, error) {
	t.Helper()
	d, err := datadir.Open(dir, zap.NewNop())
	if err != nil {
		return cluster.State{}, err
	}
	cfg.Disk, cfg.Listener = d, newNetwork().listen(cfg.Address.String())
	n, err := Open(cfg)
	if err != nil {
		return cluster.State{}, err
	}
	if err := n.group.Raft.Barrier(0).Error(); err != nil && !errors.Is(err, raft.ErrNotLeader) {
		t.Error(err)
	}
	st := n.group.Machine.State()
	return st, n.Close()
}

// wellPut fails the test unless err names the damage and the way out.
func wellPut(t *testing.T, err error) {
	t.Helper()
	if !strings.Contains(hint.Of(err), "vipd token create") {
		t.Errorf("got %v, want an error with a way out", err)
	}
}

func TestWhatALossOfPowerLeavesOfASnapshotDoesNoHarm(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		cfg, from, want := stoppedMember(t)
		newest, oldest := snapshotsOf(t, from)
		meta := contentOf(t, filepath.Join(from, snapshotsName, newest, "meta.json"))
		content := contentOf(t, filepath.Join(from, snapshotsName, newest, "state.bin"))
		for _, m := range [][]byte{nil, {}, meta[:20], meta} {
			for _, c := range [][]byte{nil, {}, content[:20], content} {
				dir := copyDir(t, from)
				unfinished := filepath.Join(dir, snapshotsName, "9-999-1"+unfinishedSuffix)
				put(t, filepath.Join(unfinished, "meta.json"), m)
				put(t, filepath.Join(unfinished, "state.bin"), c)
				if got, err := opened(t, cfg, dir); err != nil || cmp.Diff(want, got) != "" {
					t.Errorf("unfinished, %d of meta.json and %d of state.bin: %v\n%s", len(m), len(c), err, cmp.Diff(want, got))
				}
				if _, err := os.Stat(unfinished); err == nil {
					t.Error("it is left there for ever")
				}
			}
		}
		for _, gone := range []string{"meta.json", "state.bin", ""} { // the oldest is removed file by file
			dir := copyDir(t, from)
			path := filepath.Join(dir, snapshotsName, oldest)
			for _, name := range []string{"meta.json", "state.bin"} {
				if gone == name || gone == "" {
					if err := os.Remove(filepath.Join(path, name)); err != nil {
						t.Fatal(err)
					}
				}
			}
			if got, err := opened(t, cfg, dir); err != nil || cmp.Diff(want, got) != "" {
				t.Errorf("the oldest without %q: %v\n%s", gone, err, cmp.Diff(want, got))
			}
		}
	})
}

// Raft itself would take the older snapshot, and miss what was acknowledged since.
func TestADamagedSnapshotIsRefused(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		cfg, from, _ := stoppedMember(t)
		newest, _ := snapshotsOf(t, from)
		for name, damage := range map[string]func(path string) error{
			"no meta.json":    func(path string) error { return os.Remove(filepath.Join(path, "meta.json")) },
			"no state.bin":    func(path string) error { return os.Remove(filepath.Join(path, "state.bin")) },
			"empty meta.json": func(path string) error { return os.Truncate(filepath.Join(path, "meta.json"), 0) },
			"short state.bin": func(path string) error { return os.Truncate(filepath.Join(path, "state.bin"), 20) },
			"one bit": func(path string) error {
				b := contentOf(t, filepath.Join(path, "state.bin"))
				b[len(b)/2] ^= 4
				return os.WriteFile(filepath.Join(path, "state.bin"), b, 0o600)
			},
		} {
			dir := copyDir(t, from)
			if err := damage(filepath.Join(dir, snapshotsName, newest)); err != nil {
				t.Fatal(err)
			}
			_, err := opened(t, cfg, dir)
			wellPut(t, err)
			if err != nil && !strings.Contains(err.Error(), newest+" is damaged") {
				t.Errorf("%s: %v", name, err)
			}
		}
		dir := copyDir(t, from) // no snapshot is left, only the log after the snapshots
		if err := os.RemoveAll(filepath.Join(dir, snapshotsName)); err != nil {
			t.Fatal(err)
		}
		_, err := opened(t, cfg, dir)
		wellPut(t, err)
	})
}

// A damaged raft.db is refused with a way out, unless the damaged bytes were not in use. Open never
// panics or hangs.
func TestADamagedDatabaseIsRefused(t *testing.T) {
	tier.CI(t)
	cfg, from, _ := stoppedMember(t)
	image := contentOf(t, filepath.Join(from, dbName))
	r := rand.New(rand.NewPCG(3, 4))
	refused, tries := 0, 0
	try := func(image []byte) error {
		t.Helper()
		dir := copyDir(t, from)
		put(t, filepath.Join(dir, dbName), image)
		_, err := opened(t, cfg, dir)
		if tries++; err != nil {
			refused++
			wellPut(t, err)
		}
		return err
	}
	for _, size := range []int{0, 1, 100, pageBytes, pageBytes + 100, 2 * pageBytes, 3 * pageBytes, len(image) / 2, len(image) - pageBytes} {
		if err := try(image[:size]); err == nil && size < len(image)/2 {
			t.Errorf("one of %d of %d bytes is not refused", size, len(image))
		}
	}
	if err := try(make([]byte, len(image))); err == nil {
		t.Error("one of zeros is not refused")
	}
	for range 100 { // pages of zeros, of noise, of other pages, and single bits
		b := slices.Clone(image)
		p, q := r.IntN(len(b)/pageBytes), r.IntN(len(b)/pageBytes)
		switch r.IntN(5) {
		case 0:
			clear(pageOf(b, p))
		case 1:
			copy(pageOf(b, p), pageOf(b, q))
		case 2:
			for i := range pageOf(b, p) {
				pageOf(b, p)[i] = byte(r.IntN(256))
			}
		case 3:
			pageOf(b, p)[r.IntN(16)] ^= 1 << r.IntN(8) // the head of the page
		default:
			pageOf(b, p)[r.IntN(200)] ^= 1 << r.IntN(8)
		}
		_ = try(b)
	}
	t.Logf("%d of %d damaged files were refused", refused, tries)
}

func snapshotsOf(t *testing.T, dir string) (newest, oldest string) {
	t.Helper()
	d, err := datadir.Open(dir, zap.NewNop())
	if err != nil {
		t.Fatal(err)
	}
	snapshots, err := d.List()
	if err := errors.Join(err, d.Close()); err != nil || len(snapshots) < 2 {
		t.Fatalf("%d snapshots, %v", len(snapshots), err)
	}
	return snapshots[0].ID, snapshots[len(snapshots)-1].ID
}

// put writes a file, or no file if content is nil.
func put(t *testing.T, path string, content []byte) {
	t.Helper()
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if content != nil {
		err = errors.Join(err, os.WriteFile(path, content, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func copyDir(t *testing.T, from string) string {
	t.Helper()
	to := testkit.MemoryDir(t)
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	return to
}
