package main

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// size is the memory and the descriptors of a process.
type size struct {
	memory int64 // resident, in bytes
	files  int   // open descriptors
}

func (s size) String() string { return fmt.Sprintf("%d MiB, %d descriptors", s.memory>>20, s.files) }

// sizeOf reads the size of a process from /proc (proc(5): statm, fd).
func sizeOf(pid int) (size, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return size{}, err
	}
	fields := strings.Fields(string(text))
	if len(fields) < 2 {
		return size{}, fmt.Errorf("process %d has ended", pid)
	}
	pages, err := strconv.ParseInt(fields[1], 10, 64)
	if err != nil {
		return size{}, err
	}
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid))
	return size{memory: pages * int64(os.Getpagesize()), files: len(files)}, err
}

// most returns the greater memory and the greater number of descriptors.
func (s size) most(o size) size {
	return size{memory: max(s.memory, o.memory), files: max(s.files, o.files)}
}

// busy returns how much processor time a process has used (proc(5): stat), to 10 ms; 0 if the
// process has ended.
func busy(pid int) time.Duration {
	fields := lab.StatFields(strconv.Itoa(pid))
	if len(fields) < 13 {
		return 0
	}
	var ticks int64
	for _, field := range fields[11:13] {
		n, _ := strconv.ParseInt(field, 10, 64)
		ticks += n
	}
	return time.Duration(ticks) * 10 * time.Millisecond
}
