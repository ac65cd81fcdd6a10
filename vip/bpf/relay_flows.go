package bpf

import (
	"slices"

	"github.com/cilium/ebpf/asm"
	"golang.org/x/sys/unix"
)

// This file generates the code that remembers through which member each client's packets came, so that the holder's
// replies can take the same way back. A flow is the addresses, ports and protocol of such a conversation.
//
// The relay has two tables of flows. Open has the established TCP connections, and evicts nothing. Flows has all
// others, and evicts the least recently used: so handshakes, closed connections and UDP never displace an open
// connection.
//
// A connection enters Open with the client's first plain ACK. It returns to Flows with a RST, or with the service's
// FIN. The client's FIN changes nothing, since the answer may be yet to come.

// FlowValue is the value in both tables.
type FlowValue struct {
	Member uint32 // through which the flow came, as in struct bpf_tunnel_key; 0 for this host
	Closed uint32 // nonzero: the service has closed the connection, and only a SYN reopens it
}

const valueClosed = 4 // offset

// TCP flags (RFC 9293 §3.1).
const (
	flagFIN = 1
	flagSYN = 2
	flagRST = 4
	flagACK = 16
)

// Registers of the code in this file.
const (
	regFlags  = asm.R7 // the TCP flags; 0 for other packets
	regMember = asm.R8
)

// readFlags sets regFlags. R8 is the offset of the TCP header.
func readFlags(name string) asm.Instructions {
	const flags = 13
	return slices.Concat(
		asm.Instructions{
			asm.Mov.Imm(regFlags, 0),
			asm.LoadMem(asm.R0, asm.RFP, flow+FlowProtocol, asm.Word),
			asm.JNE.Imm(asm.R0, unix.IPPROTO_TCP, name+"_flagged"),
		},
		loadFrom(name+"_flags", asm.Mov.Reg(asm.R2, asm.R8), 2*slotSize, name+"_flagged"),
		asm.Instructions{asm.LoadMem(regFlags, asm.RFP, buffer+flags, asm.Byte), landing(name + "_flagged")},
	)
}

// landing is a target for jumps. It overwrites R0.
func landing(name string) asm.Instruction { return asm.Mov.Imm(asm.R0, 0).WithSymbol(name) }

// recordFlow records that a client's packet came through regMember. A non-TCP flow is also recorded without ports,
// for fragments and errors that may come back.
func (p RelayPrograms) recordFlow(name string) asm.Instructions {
	brief := name + "_brief"
	done := name + "_noted"
	return slices.Concat(
		asm.Instructions{asm.JEq.Imm(regFlags, 0, brief)},
		p.lookUp(p.Open, flow),
		asm.Instructions{asm.JEq.Imm(asm.R0, 0, name+"_new")},
		setMember(name+"_open"),
		unless(flagRST, done),
		p.release(brief),
		asm.Instructions{
			asm.Ja.Label(brief),

			asm.JSet.Imm(regFlags, flagSYN, name+"_flow_new").WithSymbol(name + "_new"),
			asm.Mov.Reg(asm.R0, regFlags),
			asm.And.Imm(asm.R0, flagFIN|flagRST|flagACK),
			asm.JNE.Imm(asm.R0, flagACK, brief),
		},
		p.lookUp(p.Flows, flow),
		asm.Instructions{
			asm.JEq.Imm(asm.R0, 0, name+"_opens"),
			asm.LoadMem(asm.R0, asm.R0, valueClosed, asm.Word),
			asm.JNE.Imm(asm.R0, 0, brief),
		},
		section(name+"_opens", put(p.Open, unix.BPF_NOEXIST, 0)),
		asm.Instructions{
			asm.JEq.Imm32(asm.R0, -int32(unix.EEXIST), done),
			asm.JNE.Imm32(asm.R0, 0, name+"_full"),
		},
		p.count(pageOpen, 1),
		asm.Instructions{asm.Ja.Label(done)},
		section(name+"_full", p.count(pageOverflows, 1)),
		section(brief, p.note(name+"_flow")), otherFlow(done), p.note(name+"_other"),
		asm.Instructions{landing(done)},
	)
}

// note records the flow on the stack in Flows. It looks first, since an update takes locks and costs several times
// as much as a lookup.
func (p RelayPrograms) note(name string) asm.Instructions {
	return slices.Concat(
		p.lookUp(p.Flows, flow),
		asm.Instructions{asm.JEq.Imm(asm.R0, 0, name+"_new")},
		setMember(name),
		asm.Instructions{asm.Ja.Label(name + "_current")},
		section(name+"_new", put(p.Flows, unix.BPF_ANY, 0)),
		asm.Instructions{landing(name + "_current")},
	)
}

// setMember writes regMember to the value at R0, unless it is there already.
func setMember(name string) asm.Instructions {
	return asm.Instructions{
		asm.LoadMem(asm.R1, asm.R0, 0, asm.Word),
		asm.JEq.Reg(asm.R1, regMember, name+"_same"),
		asm.StoreMem(asm.R0, 0, regMember, asm.Word),
		landing(name + "_same"),
	}
}

// findFlow reads the member for a packet of the service into regMember, or jumps to unknown.
func (p RelayPrograms) findFlow(name, unknown string) asm.Instructions {
	brief := name + "_brief"
	found := name + "_found"
	return slices.Concat(
		asm.Instructions{asm.JEq.Imm(regFlags, 0, brief)},
		p.lookUp(p.Open, flow),
		asm.Instructions{asm.JEq.Imm(asm.R0, 0, brief), asm.LoadMem(regMember, asm.R0, 0, asm.Word)},
		unless(flagFIN|flagRST, found),
		put(p.Flows, unix.BPF_ANY, 1),
		p.release(found),
		asm.Instructions{asm.Ja.Label(found)},
		section(brief, p.lookUp(p.Flows, flow)),
		asm.Instructions{asm.JEq.Imm(asm.R0, 0, unknown), asm.LoadMem(regMember, asm.R0, 0, asm.Word)},
		unless(flagFIN|flagRST, found),
		asm.Instructions{asm.StoreImm(asm.R0, valueClosed, 1, asm.Word), landing(found)},
	)
}

// forgetFlow removes the flow on the stack from both tables. It looks first, since a removal takes a lock.
func (p RelayPrograms) forgetFlow() asm.Instructions {
	forget := func(done string) asm.Instructions {
		return slices.Concat(
			p.lookUp(p.Flows, flow), asm.Instructions{asm.JEq.Imm(asm.R0, 0, done)},
			remove(p.Flows), asm.Instructions{landing(done)},
		)
	}
	return slices.Concat(
		p.lookUp(p.Open, flow), asm.Instructions{asm.JEq.Imm(asm.R0, 0, "released")}, p.release("released"),
		section("released", forget("flow_forgotten")), otherFlow("end"), forget("other_forgotten"),
	)
}

// unless jumps to target if the packet has none of the flags. It overwrites R1.
func unless(flags int32, target string) asm.Instructions {
	return asm.Instructions{asm.Mov.Reg(asm.R1, regFlags), asm.And.Imm(asm.R1, flags), asm.JEq.Imm(asm.R1, 0, target)}
}

// put stores regMember for the flow on the stack. R0 is then the result.
func put(table int, mode int32, closed byte) asm.Instructions {
	return asm.Instructions{
		asm.Mov.Reg(asm.R0, regMember),
		toField(asm.R0, output, asm.Word),
		asm.LoadImm(asm.R1, slotValue(output+valueClosed, closed), asm.DWord),
		asm.Or.Reg(asm.R0, asm.R1),
		storeSlot(output, asm.R0),
		asm.LoadMapPtr(asm.R1, table),
		asm.Mov.Reg(asm.R2, asm.RFP),
		asm.Add.Imm(asm.R2, flow),
		asm.Mov.Reg(asm.R3, asm.RFP),
		asm.Add.Imm(asm.R3, output),
		asm.Mov.Imm(asm.R4, mode),
		asm.FnMapUpdateElem.Call(),
	}
}

// remove deletes the flow on the stack from a table. R0 is then the result.
func remove(table int) asm.Instructions {
	return asm.Instructions{
		asm.LoadMapPtr(asm.R1, table),
		asm.Mov.Reg(asm.R2, asm.RFP),
		asm.Add.Imm(asm.R2, flow),
		asm.FnMapDeleteElem.Call(),
	}
}

// release removes the flow on the stack from Open. It jumps to gone if another processor has just done so.
func (p RelayPrograms) release(gone string) asm.Instructions {
	return slices.Concat(remove(p.Open), asm.Instructions{asm.JNE.Imm32(asm.R0, 0, gone)}, p.count(pageOpen, -1))
}

// count adds to a 32-bit counter in the page.
func (p RelayPrograms) count(field int16, n int32) asm.Instructions {
	return asm.Instructions{
		asm.LoadMapValue(asm.R1, p.Page, uint32(field)), //nolint:gosec // an offset in the page
		asm.Mov.Imm(asm.R2, n),
		asm.StoreXAdd(asm.R1, asm.R2, asm.Word),
	}
}
