package datadir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"slices"
)

// This file checks raft.db before it is opened. A bbolt file is an array of pages. The first two are meta pages, which
// point to the root of a B+ tree and to the list of free pages. A branch page points to further pages, and a leaf page
// has keys and values; a value may be a bucket, which is another tree.
//
// The check ensures that each page is reached at most once, and that all offsets stay inside it. Only the meta pages
// have checksums, so a changed value goes unnoticed.

// bbolt memory-maps its file and trusts the content, so a corrupt page can
// cause an out-of-bounds read or an endless loop. This file validates all pages
// with bounds-checked slices before bbolt opens the database. It follows
// version 2 of the format in go.etcd.io/bbolt internal/common: page.go,
// inode.go and meta.go.
const (
	pageHead     = 16 // id uint64, flags uint16, count uint16, overflow uint32
	elementSize  = 16
	metaSize     = 64 // up to the checksum
	metaEnd      = 40 // where a meta page has the number of pages
	boltMagic    = 0xED0CDAED
	boltVersion  = 2
	branchPage   = 0x01
	leafPage     = 0x02
	freelistPage = 0x10
	bucketEntry  = 0x01
	noFreelist   = ^uint64(0)
)

// boltFile is the content of a bbolt file.
type boltFile struct {
	data []byte
	size uint64          // size of a page in bytes
	end  uint64          // number of the first page that is not in use
	used map[uint64]bool // pages that the check has already seen
}

// checkPages returns an error if a bbolt file is corrupt. It panics if a page
// points out of bounds, so call it inside [raftio.Contain].
func checkPages(data []byte) error {
	if len(data) == 0 {
		return errors.New("it is empty") // bbolt would treat an empty file as a new database
	}
	f := &boltFile{data: data, used: make(map[uint64]bool)}
	meta, err := f.meta()
	if err != nil {
		return err
	}
	// A meta page has the page size at offset 8, the root at 16, the freelist at 32, the number of pages at 40, the
	// transaction ID at 48, and the checksum at 56.
	f.size = uint64(binary.NativeEndian.Uint32(meta[8:]))
	f.end = binary.NativeEndian.Uint64(meta[metaEnd:])
	if f.end > uint64(len(data))/f.size {
		return fmt.Errorf("it has %d bytes, and should have %d pages of %d", len(data), f.end, f.size)
	}
	if err := f.tree(binary.NativeEndian.Uint64(meta[16:])); err != nil {
		return err
	}
	return f.free(binary.NativeEndian.Uint64(meta[32:]))
}

// meta returns the newest meta page with a valid checksum. While bbolt writes
// one of the two, the other stays valid.
func (f *boltFile) meta() ([]byte, error) {
	var newest []byte
	for _, at := range []int{0, os.Getpagesize()} {
		if len(f.data) < at+pageHead+metaSize {
			break
		}
		m := f.data[at+pageHead:][: metaSize : metaSize+8]
		sum := fnv.New64a()
		_, _ = sum.Write(m[:metaSize-8])
		whole := binary.NativeEndian.Uint32(m) == boltMagic && binary.NativeEndian.Uint32(m[4:]) == boltVersion && binary.NativeEndian.Uint64(m[56:]) == sum.Sum64()
		if whole && (newest == nil || binary.NativeEndian.Uint64(m[48:]) > binary.NativeEndian.Uint64(newest[48:])) {
			newest = m
		}
	}
	if newest == nil {
		return nil, errors.New("both of its meta pages are corrupt")
	}
	return newest, nil
}

// page returns a page including its overflow pages. It fails if the page was
// already referenced.
func (f *boltFile) page(id uint64) ([]byte, error) {
	if id < 2 || id >= f.end {
		return nil, fmt.Errorf("there is no page %d", id)
	}
	data := f.data[id*f.size : f.end*f.size]
	pages := uint64(binary.NativeEndian.Uint32(data[12:])) + 1
	if binary.NativeEndian.Uint64(data) != id || id+pages > f.end {
		return nil, fmt.Errorf("page %d has an invalid header", id)
	}
	for p := id; p < id+pages; p++ {
		if f.used[p] {
			return nil, fmt.Errorf("page %d is used twice", p)
		}
		f.used[p] = true
	}
	return data[: pages*f.size : pages*f.size], nil
}

// tree checks the page id and all pages below it. A cycle ends as a page that is used twice.
func (f *boltFile) tree(id uint64) error {
	page, err := f.page(id)
	if err != nil {
		return err
	}
	switch binary.NativeEndian.Uint16(page[8:]) {
	case branchPage:
		return f.branch(page)
	case leafPage:
		return f.leaf(page)
	}
	return fmt.Errorf("page %d is of another kind", id)
}

// branch checks the order of a branch page's keys, and the tree below each.
func (f *boltFile) branch(page []byte) error {
	if binary.NativeEndian.Uint16(page[10:]) == 0 {
		return errors.New("a branch has no leaf")
	}
	var last []byte
	for i := range int(binary.NativeEndian.Uint16(page[10:])) {
		e := page[pageHead+i*elementSize:] // pos uint32, ksize uint32, id uint64
		key := span(e, binary.NativeEndian.Uint32(e), binary.NativeEndian.Uint32(e[4:]))
		if err := ascending(&last, key, i); err != nil {
			return err
		}
		if err := f.tree(binary.NativeEndian.Uint64(e[8:])); err != nil {
			return err
		}
	}
	return nil
}

// leaf checks the order of a leaf page's keys, the bounds of its values, and the buckets among them.
func (f *boltFile) leaf(page []byte) error {
	var last []byte
	for i := range int(binary.NativeEndian.Uint16(page[10:])) {
		e := page[pageHead+i*elementSize:] // flags uint32, pos uint32, ksize uint32, vsize uint32
		pos := binary.NativeEndian.Uint32(e[4:])
		ksize := binary.NativeEndian.Uint32(e[8:])
		if err := ascending(&last, span(e, pos, ksize), i); err != nil {
			return err
		}
		value := span(e[pos:], ksize, binary.NativeEndian.Uint32(e[12:]))
		switch binary.NativeEndian.Uint32(e) {
		case 0:
		case bucketEntry:
			if err := f.bucket(value); err != nil {
				return err
			}
		default:
			return fmt.Errorf("an entry is of kind %d", binary.NativeEndian.Uint32(e))
		}
	}
	return nil
}

// bucket checks a bucket value: a root page number and a sequence number,
// followed by an inline page if the root is 0.
func (f *boltFile) bucket(value []byte) error {
	if root := binary.NativeEndian.Uint64(value); root != 0 {
		return f.tree(root)
	}
	if inline := value[16:]; binary.NativeEndian.Uint16(inline[8:]) == leafPage {
		return f.leaf(inline)
	}
	return errors.New("an inline bucket is not a leaf page")
}

// free checks the freelist. bbolt would overwrite a listed page that is still in use. It must run after the trees have
// marked their pages as used.
func (f *boltFile) free(id uint64) error {
	if id == noFreelist {
		return nil
	}
	page, err := f.page(id)
	if err != nil {
		return err
	}
	if binary.NativeEndian.Uint16(page[8:]) != freelistPage {
		return errors.New("the freelist page has the wrong type")
	}
	count := uint64(binary.NativeEndian.Uint16(page[10:]))
	ids := page[pageHead:]
	if count == 0xFFFF { // the first 8 bytes have the count
		count = binary.NativeEndian.Uint64(ids)
		ids = ids[8:]
	}
	if count > uint64(len(ids))/8 {
		return errors.New("the list of free pages is longer than its page")
	}
	for id := range slices.Chunk(ids[:count*8], 8) {
		p := binary.NativeEndian.Uint64(id)
		if p < 2 || p >= f.end || f.used[p] {
			return fmt.Errorf("page %d can't be free", p)
		}
		f.used[p] = true
	}
	return nil
}

// span returns size bytes of b from an offset on. span panics if b is too short.
func span(b []byte, at, size uint32) []byte { return b[at:][:size:size] }

// ascending returns an error unless key sorts after *last. i is the key's index
// in its page.
func ascending(last *[]byte, key []byte, i int) error {
	if i > 0 && bytes.Compare(*last, key) >= 0 {
		return errors.New("keys are out of order")
	}
	*last = key
	return nil
}
