package main

import (
	"slices"
	"testing"
)

func TestProgramIsFoundByItsCodeAndNotByItsName(t *testing.T) {
	const maps = `00400000-01400000 r-xp 00000000 fe:00 17 /usr/bin/vipd (deleted)
01400000-02600000 r--p 01000000 fe:00 17 /usr/bin/vipd (deleted)
02600000-02700000 rw-p 00000000 00:00 0
7f000000-7f008000 r--s 00000000 fe:00 23 /var/lib/vipd/raft.db
7f008000-7f009000 r--s 00000000 fe:01 17 /usr/bin/vipd
`
	want := []mapping{{0x400000, 0x1400000, "fe:00", 17}, {0x1400000, 0x2600000, "fe:00", 17}}
	if got := ofFileAt(parse(maps), 0x401000); !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
	if got := ofFileAt(parse(maps), 0x2600010); got != nil {
		t.Errorf("memory without a file counts as the program: %x", got)
	}
}
