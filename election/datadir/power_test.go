package datadir

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/metrics"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/election/raftio"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// The tests of this file build what a loss of power can leave of raft.db. bbolt writes a change in
// three steps and syncs after each step. First, bbolt makes the file longer if necessary. Second,
// bbolt writes pages to which no page refers yet. Third, bbolt writes one of the two meta pages,
// which refers to the new pages. Until a sync returns, any part of the data written since the last
// sync may be on the disk, in units of a sector.
const (
	pageSize   = 4096
	sectorSize = 512
	metaPages  = 2 // at the beginning of the file
)

// change is one synced change of a file: what was on the disk before and after.
type change struct{ before, after []byte }

// dirty returns the pages that a change has written, without the meta pages.
func (c change) dirty() []int {
	var pages []int
	for p := metaPages; p*pageSize < len(c.after); p++ {
		if !bytes.Equal(page(c.before, p), page(c.after, p)) {
			pages = append(pages, p)
		}
	}
	return pages
}

func page(image []byte, p int) []byte {
	if p*pageSize >= len(image) {
		return make([]byte, pageSize)
	}
	return image[p*pageSize : (p+1)*pageSize]
}

// grown returns the file after bbolt has made the file longer.
func (c change) grown() []byte {
	image := make([]byte, max(len(c.before), len(c.after)))
	copy(image, c.before)
	return image
}

// tear copies some sectors of page p from from to to.
func tear(to, from []byte, p int, r *rand.Rand) {
	for s := range pageSize / sectorSize {
		if r.IntN(2) == 0 {
			at := p*pageSize + s*sectorSize
			copy(to[at:at+sectorSize], from[at:])
		}
	}
}

// beforeMeta returns states of the file after a crash before the meta page was written. The change
// must not show.
func (c change) beforeMeta(r *rand.Rand) [][]byte {
	states := [][]byte{c.before, c.grown()}
	dirty := c.dirty()
	for n := range dirty { // in order, the last one torn
		image := c.grown()
		for _, p := range dirty[:n] {
			copy(page(image, p), page(c.after, p))
		}
		tear(image, c.after, dirty[n], r)
		states = append(states, image)
	}
	for range 6 { // in any order
		image := c.grown()
		for _, p := range dirty {
			switch r.IntN(3) {
			case 0:
				copy(page(image, p), page(c.after, p))
			case 1:
				tear(image, c.after, p, r)
			}
		}
		states = append(states, image)
	}
	return states
}

// inMeta returns states after a crash while the meta page was written: all of the change shows, or
// nothing. A disk writes at least a whole sector at once, but here sectors are torn as well.
func (c change) inMeta(r *rand.Rand) [][]byte {
	var states [][]byte
	for range 6 {
		image := slices.Clone(c.after)
		copy(image[:metaPages*pageSize], c.before)
		for p := range metaPages {
			written := r.IntN(sectorSize)
			copy(page(image, p)[:written], page(c.after, p))
		}
		states = append(states, image)
	}
	return states
}

// memory has all that a member must not forget.
type memory struct {
	Identity    Identity
	Term        uint64
	Vote        string // as written to the disk
	First, Last uint64
	Entries     string // hash of the entries
}

func recall(s *Store) memory {
	var m memory
	_ = s.identity(&m.Identity)
	vote, _ := s.Get([]byte(lease.VoteKey))
	m.Vote = string(vote)
	m.Term, _ = s.GetUint64([]byte("CurrentTerm"))
	m.First, _ = s.FirstIndex()
	m.Last, _ = s.LastIndex()
	hash := sha256.New()
	for i := m.First; i <= m.Last && i > 0; i++ {
		var entry raft.Log
		err := s.GetLog(i, &entry)
		fmt.Fprintf(hash, "%d %d %d %v\n", entry.Index, entry.Term, len(entry.Data), err)
		hash.Write(entry.Data)
	}
	m.Entries = fmt.Sprintf("%x", hash.Sum(nil))
	return m
}

// life is the disk of a member at work, as raft uses the disk.
type life struct {
	t     *testing.T
	r     *rand.Rand
	dir   string
	store *Store
	term  uint64
}

func (l *life) open() {
	d, err := Open(l.dir, zap.NewNop())
	if err != nil {
		l.t.Fatal(err)
	}
	l.store = &Store{Disk: d}
}

// act makes one write of a kind that raft makes.
func (l *life) act() error {
	first, _ := l.store.FirstIndex()
	last, _ := l.store.LastIndex()
	switch l.r.IntN(8) {
	case 0:
		l.term++
		return l.store.SetUint64([]byte("CurrentTerm"), l.term)
	case 1:
		l.term++
		return votes(l.store, l.term, fmt.Sprintf("10.11.12.%d:7600", l.r.IntN(9)))
	case 2:
		return l.store.SetIdentity(Identity{ID: "x", Cluster: fmt.Sprint(l.r.IntN(9))})
	case 3:
		if last-first < 80 {
			return nil
		}
		return l.store.DeleteRange(first, last-64) // as after a snapshot
	case 4:
		if last == 0 || l.r.IntN(3) > 0 {
			return nil
		}
		return l.store.DeleteRange(max(first, last-uint64(l.r.IntN(3))), last) // entries of a lost leader
	case 5:
		err := l.store.Close()
		l.open()
		return err
	}
	var logs []*raft.Log
	for i := range 1 + l.r.IntN(40)*l.r.IntN(2) {
		data := make([]byte, l.r.IntN(300)*(1+9*l.r.IntN(2)*l.r.IntN(2)))
		for j := range data {
			data[j] = byte(l.r.IntN(256))
		}
		logs = append(logs, &raft.Log{Index: last + 1 + uint64(i), Term: l.term, Data: data})
	}
	return l.store.StoreLogs(logs)
}

// crashed opens a directory whose raft.db has the content image.
func crashed(t *testing.T, dir string, image []byte) (memory, error) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, fileName), image, 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := Open(dir, zap.NewNop())
	if err != nil {
		return memory{}, err
	}
	s := &Store{Disk: d}
	m := recall(s)
	return m, s.Close()
}

func TestALossOfPowerAtAnyWriteForgetsNothingThatWasAcknowledged(t *testing.T) {
	tier.CI(t)
	r := rand.New(rand.NewPCG(1, 2))
	l := &life{t: t, r: r, dir: t.TempDir(), term: 1}
	l.open()
	path := filepath.Join(l.dir, fileName)
	scratch := testkit.MemoryDir(t)
	changes, states := 0, 0
	for range 150 {
		before, known := mustRead(t, path), recall(l.store)
		if err := l.act(); err != nil {
			t.Fatal(err)
		}
		c, now := change{before, mustRead(t, path)}, recall(l.store)
		if bytes.Equal(c.before, c.after) {
			continue
		}
		changes++
		for _, group := range []struct {
			images  [][]byte
			allowed []memory
		}{
			{c.beforeMeta(r), []memory{known}},
			{c.inMeta(r), []memory{known, now}},
			{[][]byte{c.after}, []memory{now}},
		} {
			for _, image := range group.images {
				states++
				got, err := crashed(t, scratch, image)
				if err != nil {
					t.Fatalf("change %d: %v", changes, err)
				}
				if !slices.ContainsFunc(group.allowed, func(m memory) bool { return cmp.Equal(m, got) }) {
					t.Fatalf("change %d (-want +got):\n%s", changes, cmp.Diff(group.allowed, []memory{got}))
				}
			}
		}
	}
	t.Logf("%d changes, %d states of the file after a loss of power", changes, states)
	if err := l.store.Close(); err != nil {
		t.Error(err)
	}
}

func mustRead(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestALossOfPowerWhileTheDirectoryIsMadeOrEmptiedLeavesAFreshOne(t *testing.T) {
	whole := t.TempDir()
	mustOpen(t, whole)
	image := mustRead(t, filepath.Join(whole, fileName))
	for name, leave := range map[string]func(dir string) error{
		"nothing":            func(string) error { return nil },
		"an empty new file":  func(dir string) error { return os.WriteFile(filepath.Join(dir, newFileName), nil, 0o600) },
		"half of a new file": func(dir string) error { return os.WriteFile(filepath.Join(dir, newFileName), image[:5000], 0o600) },
		"a new file of nothing": func(dir string) error {
			return os.WriteFile(filepath.Join(dir, newFileName), make([]byte, 16384), 0o600)
		},
		"both names": func(dir string) error {
			return errors.Join(os.WriteFile(filepath.Join(dir, newFileName), image, 0o600), os.Link(filepath.Join(dir, newFileName), filepath.Join(dir, fileName)))
		},
		"snapshots of a member that has left": func(dir string) error {
			name := filepath.Join(dir, snapshotsDir, "2-9-1111")
			return errors.Join(os.MkdirAll(name, 0o700), os.WriteFile(filepath.Join(name, "meta.json"), []byte("{"), 0o600))
		},
		"the stamp of a member that has left": func(dir string) error { return os.WriteFile(filepath.Join(dir, stampName), nil, 0o600) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := leave(dir); err != nil {
				t.Fatal(err)
			}
			s := mustOpen(t, dir)
			if snapshots, err := s.List(); recall(s).Identity.ID != "" || len(snapshots) > 0 || err != nil || !s.Stamped().Time.IsZero() {
				t.Errorf("it is not fresh: %+v, %d snapshots, %v, stamped %v", recall(s), len(snapshots), err, s.Stamped())
			}
			if _, err := s.Identify("m"); err != nil {
				t.Error(err)
			}
		})
	}
}

// allocated returns how many bytes of memory were allocated until now, including freed memory.
func allocated() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

func FuzzCheckPages(f *testing.F) {
	dir := f.TempDir()
	d, err := Open(dir, zap.NewNop())
	if err != nil {
		f.Fatal(err)
	}
	if err := errors.Join(d.Set([]byte("a"), []byte("b")), d.Close()); err != nil {
		f.Fatal(err)
	}
	image, err := os.ReadFile(filepath.Join(dir, fileName))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(image)
	f.Add(image[:len(image)/2])
	f.Fuzz(func(t *testing.T, data []byte) {
		data = slices.Clone(data)
		for p := range min(metaPages, len(data)/pageSize) {
			seal(page(data, p)) // with a wrong checksum, the check would stop here
		}
		before := allocated()
		err := raftio.Contain(func() error { return checkPages(data) })
		if took := allocated() - before; took > 8<<20+32*uint64(len(data)) {
			t.Errorf("%d bytes took %d of memory", len(data), took)
		}
		if err == nil && len(data) < metaPages*os.Getpagesize() {
			t.Errorf("%d bytes were taken for a whole file", len(data))
		}
	})
}

// seal corrects the checksum of a meta page.
func seal(meta []byte) {
	h := fnv.New64a()
	_, _ = h.Write(meta[pageHead:][:metaSize-8])
	binary.NativeEndian.PutUint64(meta[pageHead+metaSize-8:], h.Sum64())
}
