package bpf

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/cilium/ebpf/asm"
)

// everyProgram assembles each program for each combination of settings that changes its code.
func everyProgram() map[string]asm.Instructions {
	all := make(map[string]asm.Instructions)
	own := netip.MustParseAddr("192.0.2.1")
	for name, relay := range map[string]*Relay{"none": nil, "back": {Own: own, Tunnel: 1 << 24}, "direct": {Own: own, Tunnel: 1 << 24, Direct: true}} {
		for options := range 4 {
			cfg := Config{Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.100"), netip.MustParseAddr("2001:db8::100"), netip.MustParseAddr("fe80::1")}}
			cfg.Relay, cfg.Quiet, cfg.NoForward = relay, options&1 != 0, options&2 != 0
			for _, d := range []Direction{Ingress, Egress} {
				all[fmt.Sprintf("%s/relay=%s,quiet=%t,no_forward=%t", d, name, cfg.Quiet, cfg.NoForward)] = Gate(d, cfg, 3)
			}
			if relay == nil {
				continue
			}
			for _, at := range []Place{FromTunnel, FromUplink, ToUplink} {
				all[fmt.Sprintf("%s/relay=%s", at, name)] = RelayPrograms{Config: cfg, MTU: 1500, MAC: make([]byte, 6)}.Assemble(at)
			}
		}
	}
	return all
}

// Linux 6.8 to 6.11 track every stored value, and refuse any narrower write over it. Debian has no
// such kernel to boot, so this test checks the code for what that rule could refuse.
func TestNoNarrowWriteMeetsAStoredValue(t *testing.T) {
	for name, code := range everyProgram() {
		for at, in := range code {
			if in.OpCode.Class().IsStore() && in.Dst == asm.RFP {
				if in.OpCode.Size() != asm.DWord {
					t.Errorf("%s, instruction %d: %v stores less than a slot", name, at, in)
				}
				if in.Offset >= receivedKey {
					t.Errorf("%s, instruction %d: %v stores where helpers write", name, at, in)
				}
			}
			if f, ok := in.Metadata.Get(filled{}).(filled); ok && (f.offset < receivedKey || f.offset+f.size > 0) {
				t.Errorf("%s, instruction %d: a helper fills %d bytes at %d, where the program stores", name, at, f.size, f.offset)
			}
		}
	}
}

// A helper that is new to the programs must be put into one of the two classes.
func TestEveryHelperThatFillsTheStackIsMarked(t *testing.T) {
	fillsStack := map[asm.BuiltinFunc]bool{
		asm.FnSkbLoadBytesRelative: true, asm.FnSkbGetTunnelKey: true,
		asm.FnFibLookup:      false, // it reads its argument first, so the verifier treats it as a whole
		asm.FnKtimeGetBootNs: false, asm.FnSkbPullData: false, asm.FnSkbStoreBytes: false, asm.FnSkbSetTunnelKey: false,
		asm.FnSkbVlanPop: false, asm.FnL4CsumReplace: false, asm.FnRedirect: false, asm.FnRedirectNeigh: false,
		asm.FnMapLookupElem: false, asm.FnMapUpdateElem: false, asm.FnMapDeleteElem: false,
	}
	for name, code := range everyProgram() {
		for at, in := range code {
			if !in.IsBuiltinCall() {
				continue
			}
			_, marked := in.Metadata.Get(filled{}).(filled)
			if want, known := fillsStack[asm.BuiltinFunc(in.Constant)]; !known || marked != want {
				t.Errorf("%s, instruction %d: %v: known %t, marked %t", name, at, in, known, marked)
			}
			if marked && in.Symbol() != "" {
				t.Errorf("%s: a jump to %s would skip the clearing", name, in.Symbol())
			}
		}
	}
}

func TestAFieldLandsOnItsBytes(t *testing.T) {
	for _, c := range []struct {
		offset int16
		size   asm.Size
		value  uint64
		bytes  []byte
	}{
		{-32 + 5, asm.Byte, 7, []byte{7}},
		{-32 + 2, asm.Half, 0x0102, binary.NativeEndian.AppendUint16(nil, 0x0102)},
		{-32, asm.Word, 0x01020304, binary.NativeEndian.AppendUint32(nil, 0x01020304)},
		{-32 + 4, asm.Word, 0x01020304, binary.NativeEndian.AppendUint32(nil, 0x01020304)},
	} {
		code := storeField(c.offset, asm.R0, c.size)
		want := make([]byte, slotSize)
		copy(want[c.offset+32:], c.bytes)
		if got := binary.NativeEndian.AppendUint64(nil, c.value<<code[0].Constant); !bytes.Equal(got, want) || code[1].Offset != -32 {
			t.Errorf("offset %d: % x at %d, want % x at -32", c.offset, got, code[1].Offset, want)
		}
	}
}

// A pause between the two reads then closes the gate. In the other order, the program would compare
// the deadline with a time from before the pause, and pass a packet too late.
func TestGateReadsTheDeadlineBeforeTheClock(t *testing.T) {
	code := assembleDeadline(0)
	deadline := slices.IndexFunc(code, func(i asm.Instruction) bool { return i.IsLoadFromMap() })
	read := slices.IndexFunc(code, func(i asm.Instruction) bool { return i.OpCode.Class() == asm.LdXClass })
	clock := slices.IndexFunc(code, func(i asm.Instruction) bool { return i.IsBuiltinCall() })
	if deadline < 0 || read < deadline || clock < read {
		t.Errorf("the deadline is found at %d and read at %d, the clock at %d:\n%v", deadline, read, clock, code)
	}
}
