package election

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/vipd/vipd/election/datadir"
	"github.com/vipd/vipd/election/lease"
)

// The format of the data directory, as package datadir has it.
const (
	dbName           = "raft.db"
	snapshotsName    = "snapshots"
	unfinishedSuffix = ".tmp" // of an unfinished snapshot
	identityKey      = "vipd/identity"
	pageBytes        = 4096
	heads            = 2 // pages at the beginning of raft.db
)

// calmTime is how long after a late write a disk counts as well again.
const calmTime = 10 * time.Second

// hangTime is H of docs/design.md: how long a write may take.
func hangTime(detect time.Duration) time.Duration { return max(detect, 4*time.Second) }

// votes writes a vote for the member at an address, as raft does.
func votes(s *datadir.Store, term uint64, address string) error {
	b := &lease.Ballot{StableStore: s}
	return errors.Join(b.SetUint64([]byte("LastVoteTerm"), term), b.Set([]byte("LastVoteCand"), []byte(address)))
}

func contentOf(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func pageOf(image []byte, p int) []byte { return image[p*pageBytes : (p+1)*pageBytes] }

// sealed corrects the checksum of a meta page.
func sealed(meta []byte) {
	h := fnv.New64a()
	_, _ = h.Write(meta[16:][:56])
	binary.NativeEndian.PutUint64(meta[16+56:], h.Sum64())
}

// private returns the address of an unexported field of the struct that owner points to. It is for tests that need whole
// nodes, and must stall or inspect one of their parts.
func private[T, Owner any](owner *Owner, name string) *T {
	field := reflect.ValueOf(owner).Elem().FieldByName(name)
	if field.Type() != reflect.TypeFor[T]() {
		panic(name + " is a " + field.Type().String())
	}
	return (*T)(field.Addr().UnsafePointer())
}
