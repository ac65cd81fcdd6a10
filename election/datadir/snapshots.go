package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/raftio"
)

// This file keeps the last two snapshots, each in a directory that [raft.FileSnapshotStore] writes. It reads them by
// itself, because that store creates a file when it is opened, and a member must start on a disk that has room for none.

const (
	snapshotsDir   = "snapshots"
	snapshotSuffix = ".tmp" // marks an incomplete snapshot
	keptSnapshots  = 2
)

// snapshots is the [raft.SnapshotStore] of a data directory.
type snapshots struct {
	dir     string // the data directory
	log     *zap.Logger
	writing sync.Mutex // only one snapshot is written at a time, so all other incomplete ones are remains
}

// openSnapshots fails if the newest snapshot is unreadable. Raft would silently fall back to an older one and lose
// entries that it had acknowledged.
func openSnapshots(dir string, log *zap.Logger) (*snapshots, error) {
	s := &snapshots{dir: dir, log: log}
	names, err := s.names()
	if err != nil {
		return nil, openError(s.path(""), err)
	}
	_ = s.removeIncomplete() // the next snapshot tries again
	if len(names) == 0 {
		return s, nil
	}
	if _, _, err := s.Open(names[0]); err != nil {
		return nil, unreadableError(s.path(names[0]), err)
	}
	return s, nil
}

// path returns the directory of a snapshot, or for "" that of all.
func (s *snapshots) path(name string) string { return filepath.Join(s.dir, snapshotsDir, name) }

// names returns the names of the complete snapshots, the newest first.
func (s *snapshots) names() ([]string, error) {
	entries, err := os.ReadDir(s.path(""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var names []string
	for _, e := range entries {
		if e.IsDir() && !strings.HasSuffix(e.Name(), snapshotSuffix) {
			names = append(names, e.Name())
		}
	}
	slices.SortFunc(names, func(a, b string) int { return slices.Compare(snapshotSortKey(b), snapshotSortKey(a)) })
	return names, err
}

// snapshotSortKey parses a snapshot's name into its sort key: term, index,
// milliseconds.
func snapshotSortKey(name string) []uint64 {
	age := make([]uint64, 3)
	_, _ = fmt.Sscanf(name, "%d-%d-%d", &age[0], &age[1], &age[2])
	return age
}

// removeIncomplete removes the remains of unfinished snapshots.
func (s *snapshots) removeIncomplete() error {
	entries, err := os.ReadDir(s.path(""))
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), snapshotSuffix) {
			err = errors.Join(err, os.RemoveAll(s.path(e.Name())))
		}
	}
	return err
}

// snapshotMeta is the content of a snapshot's meta.json, in Raft's format.
type snapshotMeta struct {
	raft.SnapshotMeta
	CRC []byte `json:"CRC"` // of state.bin
}

func (s *snapshots) meta(name string) (meta snapshotMeta, err error) {
	text, err := os.ReadFile(filepath.Join(s.path(name), "meta.json"))
	if err != nil {
		return meta, err
	}
	err = json.Unmarshal(text, &meta)
	return meta, err
}

// List returns the snapshots, the newest first. It skips an older one that it cannot read.
func (s *snapshots) List() ([]*raft.SnapshotMeta, error) {
	names, err := s.names()
	if err != nil {
		return nil, err
	}
	var list []*raft.SnapshotMeta
	for i, name := range names {
		meta, err := s.meta(name)
		if err == nil {
			list = append(list, &meta.SnapshotMeta)
		} else if i == 0 {
			return nil, err
		}
	}
	return list, nil
}

// Open reads a snapshot, and verifies its checksum.
func (s *snapshots) Open(name string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, err := s.meta(name)
	if err != nil {
		return nil, nil, err
	}
	content, err := os.ReadFile(filepath.Join(s.path(name), "state.bin"))
	if err != nil {
		return nil, nil, err
	}
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	_, _ = sum.Write(content) // a hash never fails
	if !bytes.Equal(sum.Sum(nil), meta.CRC) {
		return nil, nil, errors.New("CRC mismatch")
	}
	return &meta.SnapshotMeta, io.NopCloser(bytes.NewReader(content)), nil
}

// Create starts a snapshot in memory. It is written when the sink is closed.
func (s *snapshots) Create(
	version raft.SnapshotVersion, index, term uint64, c raft.Configuration, configured uint64, t raft.Transport,
) (raft.SnapshotSink, error) {
	create := func(files *raft.FileSnapshotStore) (raft.SnapshotSink, error) {
		return files.Create(version, index, term, c, configured, t)
	}
	return &pendingSnapshot{store: s, create: create}, nil
}

// pendingSnapshot is a snapshot that is still in memory.
type pendingSnapshot struct {
	bytes.Buffer
	store  *snapshots
	create func(*raft.FileSnapshotStore) (raft.SnapshotSink, error)
	name   string
	ended  bool
}

// ID returns the name of the snapshot, which it has once it is closed.
func (p *pendingSnapshot) ID() string { return p.name }

// Cancel drops the snapshot.
func (p *pendingSnapshot) Cancel() error {
	p.ended = true
	return nil
}

// Close makes the snapshot durable, or leaves no remains if it can. It is idempotent.
func (p *pendingSnapshot) Close() error {
	if p.ended {
		return nil
	}
	p.ended = true
	p.store.writing.Lock()
	defer p.store.writing.Unlock()
	err := p.write()
	_ = p.store.removeIncomplete() // the next snapshot tries again
	return err
}

// write writes the snapshot. Raft syncs its two files and later the parent directory, but not the directory that contains
// the two files.
func (p *pendingSnapshot) write() error {
	s := p.store
	if err := makeDir(s.path("")); err != nil {
		return err
	}
	files, err := raft.NewFileSnapshotStoreWithLogger(s.dir, keptSnapshots, raftio.NewLogger(s.log))
	if err != nil {
		return err
	}
	sink, err := p.create(files)
	if err != nil {
		return err
	}
	p.name = sink.ID()
	dir := s.path(p.name + snapshotSuffix)
	_, err = p.WriteTo(sink)
	if err := errors.Join(err, makePrivate(dir), syncDir(dir)); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// makePrivate lets only the owner read a directory and its files. Raft makes them with modes 0755
// and 0644.
func makePrivate(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := os.Chmod(filepath.Join(dir, e.Name()), 0o600); err != nil {
			return err
		}
	}
	return os.Chmod(dir, 0o700) //nolint:gosec // a directory
}

// RemoveSnapshots deletes all snapshots. It first renames them to unfinished ones, because after a crash a half-deleted
// snapshot under its own name would count as damage.
func (s *snapshots) RemoveSnapshots() error {
	if err := makeDir(s.path("")); err != nil {
		return err
	}
	names, err := s.names()
	for _, name := range names {
		err = errors.Join(err, os.Rename(s.path(name), s.path(name+snapshotSuffix)))
	}
	if err := errors.Join(err, syncDir(s.path(""))); err != nil {
		return err
	}
	return s.removeIncomplete()
}
