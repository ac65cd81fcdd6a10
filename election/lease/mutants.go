//go:build mutants

package lease

import (
	"sync"

	"github.com/hashicorp/raft"
)

// LeaveOut names the rule that this mutant build disables; the simulator must
// then find two holders. Set it once, before any member is opened.
var LeaveOut string

func leftOut(r rule) bool { return LeaveOut == string(r) }

// StallPoint is called where a goroutine could stall between a check and the
// action that depends on it. Set it once, before any member is opened.
var StallPoint = func() {}

func stallPoint() { StallPoint() }

// shortcuts maps each guard to Raft's heartbeat fast path.
var shortcuts sync.Map

// bypass enables Raft's heartbeat fast path if the rule "serial" is disabled.
func bypass(g *Guard, shortcut func(raft.RPC)) {
	if leftOut(ruleSerial) {
		shortcuts.Store(g, shortcut)
	}
}

// answer handles an RPC serially. If the rule "serial" is disabled, it handles
// heartbeats concurrently.
func answer(g *Guard, call raft.RPC) {
	c, ok := call.Command.(*raft.AppendEntriesRequest)
	if _, past := shortcuts.Load(g); ok && past && isHeartbeat(c) {
		go func() { call.Respond(hearing(g, call)) }()
		return
	}
	call.Respond(g.handleSerially(call))
}

// hearing handles a heartbeat serially, unless the rule "serial" is disabled.
func hearing(g *Guard, call raft.RPC) (any, error) {
	shortcut, past := shortcuts.Load(g)
	if !past {
		return g.handleSerially(call)
	}
	c, _ := call.Command.(*raft.AppendEntriesRequest)
	return g.handleAppend(call, c, func(call raft.RPC, _ any) (any, error) {
		answer := make(chan raft.RPCResponse, 1)
		shortcut.(func(raft.RPC))(raft.RPC{Command: c, Reader: call.Reader, RespChan: answer})
		select {
		case a := <-answer:
			return a.Response, a.Error
		case <-g.done: // Raft has stopped
			return nil, errClosed
		}
	})
}
