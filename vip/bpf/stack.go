package bpf

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"
	"slices"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// This file lays out the stack of the programs, and loads them in a form that the verifiers of all supported kernels
// accept. A slot is 8 aligned bytes of the stack, and a helper is a kernel function that a program calls.

// The stack of the programs, as offsets from the frame pointer.
//
// For a process without CAP_PERFMON the verifier has two rules that pull in opposite directions
// (check_stack_write_fixed_off and check_stack_range_initialized in kernel/bpf/verifier.c):
//
//   - Before the fix b0e66977dc07, it refuses a write of fewer than 8 bytes into an 8-byte slot
//     whose value it tracks. What a helper fills counts as written byte by byte. From Linux 6.8 on
//     it tracks every value that the program stores, zero included.
//   - Linux 7.3 does not count what a helper fills as initialized.
//
// So the programs store whole slots only, and never into the part that helpers fill. On a kernel
// with the second rule, Load adds the stores that clear that part.
//
// A per-CPU map as scratch space would avoid both rules. But on a PREEMPT_RT kernel a program can
// be preempted by another run of itself, and the gate would then judge a packet by another's header.
const (
	// Filled by helpers.
	buffer      = -64         // 64 bytes of header
	receivedKey = buffer - 32 // struct bpf_tunnel_key of the packet

	// Written by the programs.
	route     = receivedKey - routeEnd // struct bpf_fib_lookup
	tunnelKey = route - 32             // struct bpf_tunnel_key to send with
	flow      = tunnelKey - FlowSize   // key of the flow map
	output    = flow - keepaliveSize   // bytes to write into the packet or a map

	slotSize = 8
)

// filled marks a call of a helper that fills size bytes of the stack at offset.
type filled struct{ offset, size int16 }

// fills marks a call for Load.
func fills(call asm.Instruction, offset, size int16) asm.Instruction {
	call.Metadata.Set(filled{}, filled{offset, size})
	return call
}

// clearingFilled returns code that clears the stack before each helper fills it. R0 is free there.
func clearingFilled(code asm.Instructions) asm.Instructions {
	cleared := make(asm.Instructions, 0, len(code))
	for _, in := range code {
		if f, ok := in.Metadata.Get(filled{}).(filled); ok {
			cleared = append(cleared, zeros(f.offset, f.size)...)
		}
		cleared = append(cleared, in)
	}
	return cleared
}

// needsClearing reports whether the verifier refuses to read what only a helper has written. Any
// other error shows again when the real program is loaded.
func needsClearing() bool {
	probe, err := ebpf.NewProgramWithOptions(programSpec("vipd_probe", slices.Concat(
		asm.Instructions{asm.Mov.Reg(skb, asm.R1)},
		loadBytes(asm.Mov.Imm(asm.R2, 0), slotSize, headerStartNet),
		asm.Instructions{asm.LoadMem(asm.R0, asm.RFP, buffer, asm.Word), asm.Return()},
	)), ebpf.ProgramOptions{LogDisabled: true})
	_ = probe.Close() // close(2) of a bpf descriptor has nothing to report
	return errors.Is(err, unix.EACCES)
}

// ErrTooManyVIPs is returned by [Load].
var ErrTooManyVIPs = errors.New("the group has more VIPs than fit into an eBPF program")

// Load loads code in the form that this kernel's verifier accepts. It refuses code that a
// 16-bit jump cannot span, since the assembler would truncate the jump without an error.
func Load(name string, code asm.Instructions) (*ebpf.Program, error) {
	if needsClearing() {
		code = clearingFilled(code)
	}
	if code.Size()/asm.InstructionSize > math.MaxInt16 {
		return nil, hint.Add(ErrTooManyVIPs, "split the VIPs into groups of at most 1,000")
	}
	return ebpf.NewProgram(programSpec(name, code))
}

// programSpec gives a program the GPL besides the project's licence, since the kernel allows
// bpf_fib_lookup only to GPL programs.
func programSpec(name string, code asm.Instructions) *ebpf.ProgramSpec {
	return &ebpf.ProgramSpec{Name: name, Type: ebpf.SchedCLS, License: "GPL", Instructions: code}
}

// zeros clears the slots that hold size bytes from offset on. It overwrites R0.
func zeros(offset, size int16) asm.Instructions {
	code := asm.Instructions{asm.Mov.Imm(asm.R0, 0)}
	for end := offset + size; offset < end; offset += slotSize {
		code = append(code, storeSlot(offset, asm.R0))
	}
	return code
}

// storeSlot writes r to the slot that contains offset.
func storeSlot(offset int16, r asm.Register) asm.Instruction {
	return asm.StoreMem(asm.RFP, offset&^(slotSize-1), r, asm.DWord)
}

// toField shifts the value in r to where the field at offset lies within its slot, in the byte
// order of this machine. Fields of one slot are then combined with Or.
func toField(r asm.Register, offset int16, size asm.Size) asm.Instruction {
	mask := slotValue(offset, slices.Repeat([]byte{0xff}, size.Sizeof())...)
	return asm.LSh.Imm(r, int32(bits.TrailingZeros64(uint64(mask)))) //nolint:gosec // the same bits; less than 64
}

// storeField writes the value in r to the field at offset, and clears the rest of its slot. It
// overwrites r.
func storeField(offset int16, r asm.Register, size asm.Size) asm.Instructions {
	return asm.Instructions{toField(r, offset, size), storeSlot(offset, r)}
}

// storeConstant writes bytes at offset, and clears the rest of their slot. It overwrites R0.
func storeConstant(offset int16, b ...byte) asm.Instructions {
	return asm.Instructions{asm.LoadImm(asm.R0, slotValue(offset, b...), asm.DWord), storeSlot(offset, asm.R0)}
}

// copySlots copies size bytes, a multiple of 8, within the stack. It overwrites R0.
func copySlots(to, from, size int16) asm.Instructions {
	var code asm.Instructions
	for done := int16(0); done < size; done += slotSize {
		code = append(code, asm.LoadMem(asm.R0, asm.RFP, from+done, asm.DWord), storeSlot(to+done, asm.R0))
	}
	return code
}

// slotValue returns the value of a slot that has b at offset, and zeros elsewhere.
func slotValue(offset int16, b ...byte) int64 {
	var slot [slotSize]byte
	copy(slot[offset&(slotSize-1):], b)
	return int64(binary.NativeEndian.Uint64(slot[:])) //nolint:gosec // the same bits
}
