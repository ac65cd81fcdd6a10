package vip

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/cilium/ebpf"
)

// This file pins the gate's programs, which gives each a path in the BPF file system, so that the next daemon can
// replace them quickly.
//
// Detaching a tcx program waits for an RCU grace period of 8 to 20 ms, with the lock that all changes of interfaces
// need; on most kernels, attaching does too. Replacing a program does not, but takes its descriptor. Without
// CAP_SYS_ADMIN, a process can open the programs of an earlier one only if they are pinned.
//
// The pins save time and nothing else, so errors are ignored.

// pinDir is where the attached programs are pinned, if it exists. The units create it.
const pinDir = "/sys/fs/bpf/vipd"

// pinPrefix returns how the paths of an instance's pins begin. The program's ID follows.
func pinPrefix(instance string) string {
	return filepath.Join(pinDir, fmt.Sprintf("%08x-", handle(instance, 0)))
}

func pinPath(instance string, id ebpf.ProgramID) string { return fmt.Sprint(pinPrefix(instance), id) }

// pin replaces the instance's pins with those of the gate.
func (g *Gate) pin() {
	unpin(g.cfg.Instance)
	for d, program := range g.pairs[0].programs {
		_ = program.Unpin() // or the library would take it for pinned
		_ = program.Pin(pinPath(g.cfg.Instance, g.pairs[0].ids[d]))
	}
}

// unpin removes an instance's pins, also those that an earlier daemon has left behind.
func unpin(instance string) {
	paths, _ := filepath.Glob(pinPrefix(instance) + "*")
	for _, path := range paths {
		_ = os.Remove(path)
	}
}

// openProgram opens a program of an instance, or returns nil.
func openProgram(instance string, id ebpf.ProgramID) *ebpf.Program {
	program, err := ebpf.LoadPinnedProgram(pinPath(instance, id), nil)
	if err != nil {
		program, _ = ebpf.NewProgramFromID(id)
	}
	return program
}
