package main

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"

	"golang.org/x/sys/unix"
)

// This file keeps the running program in memory. Under memory pressure the kernel drops the pages of a program's
// code like any cached file, even without swap. A daemon that must read them back from a busy disk misses its
// heartbeats, and with a stalled disk it stops altogether.

// lockInMemory reads all pages of the program's file, and locks them. That includes the code that only a failover runs. It
// fails if RLIMIT_MEMLOCK is too low, as in most containers.
//
// The heap stays unlocked: Go could not return its pages, and under a finite limit a later allocation would fail.
func lockInMemory() error {
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return err
	}
	for _, m := range ofFileAt(parse(string(maps)), reflect.ValueOf(lockInMemory).Pointer()) {
		_, _, errno := unix.Syscall(unix.SYS_MLOCK, m.start, m.end-m.start, 0)
		if errno != 0 {
			err = errors.Join(err, fmt.Errorf("lock %d KiB: %w", (m.end-m.start)>>10, errno))
		}
	}
	return err
}

// mapping is one line of /proc/self/maps.
type mapping struct {
	start, end uintptr
	device     string
	inode      uint64 // 0 if no file is mapped
}

func parse(maps string) (all []mapping) {
	for line := range strings.Lines(maps) {
		var m mapping
		var permissions, offset string
		_, err := fmt.Sscanf(line, "%x-%x %s %s %s %d", &m.start, &m.end, &permissions, &offset, &m.device, &m.inode)
		if err == nil {
			all = append(all, m)
		}
	}
	return all
}

// ofFileAt returns all mappings of the file that is mapped at an address. It does not go by the file's name, which an
// upgrade may have given to another.
func ofFileAt(all []mapping, address uintptr) (found []mapping) {
	var file mapping
	for _, m := range all {
		if m.start <= address && address < m.end {
			file = m
		}
	}
	for _, m := range all {
		if m.inode != 0 && m.inode == file.inode && m.device == file.device {
			found = append(found, m)
		}
	}
	return found
}
