// Package ocftest is a working model of OCF agents, for tests on virtual time. The tests in test/lab run
// real ones.
package ocftest

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/services/ocf"
)

// The advice in the agent's meta-data, and how long its start and its stop take.
const (
	Timeout  = 2 * time.Second
	Interval = time.Second
	Step     = 10 * time.Millisecond
)

// Fault is how an action misbehaves: an exit code without any effect, or one of the constants.
type Fault int

// The faults besides exit codes.
const (
	None  Fault = 0
	Lies  Fault = -1 // exits with 0, and does nothing
	Hangs Fault = -2
)

// Host has one agent, whose resources are told apart by their name and the parameter dir. Its zero value is ready for use.
type Host struct {
	mu      sync.Mutex
	running map[string]bool
	faults  map[string]Fault // by action
	records []ocf.Record
	calls   []string
}

// ID returns the name of a resource in a Host.
func ID(r *ocf.Resource) string { return r.Name + ":" + r.Params["dir"] }

// Run implements [ocf.Runner].
func (h *Host) Run(ctx context.Context, r *ocf.Resource, c ocf.Call) (code int, output string, err error) {
	if c.Action == "start" || c.Action == "stop" {
		time.Sleep(Step)
	}
	code, output, hangs := h.act(r, c)
	if hangs {
		<-ctx.Done()
	}
	return code, output, nil
}

func (h *Host) act(r *ocf.Resource, c ocf.Call) (code int, output string, hangs bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if c.Action == "start" || c.Action == "stop" {
		h.calls = append(h.calls, c.Action+" "+ID(r))
	}
	switch fault := h.faults[c.Action]; {
	case fault != None:
		return max(int(fault), 0), "noise\nocf-exit-reason:no luck with " + r.Params["password"] + "\n", fault == Hangs
	case c.Action == "meta-data":
		return 0, fmt.Sprintf(`<resource-agent><parameters><parameter name="dir" required="1"/><parameter name="password"/></parameters><actions>
<action name="start" timeout="%[1]v"/><action name="stop" timeout="%[1]v"/><action name="monitor" timeout="%[1]v" interval="%v"/>
</actions></resource-agent>`, Timeout, Interval), false
	case c.Action != "monitor":
		h.mark(ID(r), c.Action == "start")
	case !h.running[ID(r)]:
		return 7, "", false
	}
	return 0, "", false
}

func (h *Host) mark(id string, runs bool) {
	if h.running == nil {
		h.running = make(map[string]bool)
	}
	h.running[id] = true
	if !runs {
		delete(h.running, id)
	}
}

// Load implements [ocf.Runner].
func (h *Host) Load() []ocf.Record {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.records
}

// Save implements [ocf.Runner].
func (h *Host) Save(records []ocf.Record) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.records = records
	return nil
}

// Break makes an action misbehave from now on.
func (h *Host) Break(action string, f Fault) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.faults == nil {
		h.faults = make(map[string]Fault)
	}
	h.faults[action] = f
}

// Faulty reports whether the monitor calls the resources faulty. Nothing else tells whether a running one works.
func (h *Host) Faulty() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.faults["monitor"] > None
}

// Set starts or stops a resource by hand.
func (h *Host) Set(id string, runs bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mark(id, runs)
}

// Running returns the sorted IDs of the resources that run.
func (h *Host) Running() (ids []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id := range h.running {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// Calls returns the starts and stops since its last call.
func (h *Host) Calls() (calls []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	calls = h.calls
	h.calls = nil
	return calls
}

// PowerOff ends all resources, and loses the records.
func (h *Host) PowerOff() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running = nil
	h.records = nil
}
