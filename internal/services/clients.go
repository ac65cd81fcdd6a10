package services

import (
	"context"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/netstate"
	"github.com/vipd/vipd/internal/wait"
)

// This file warns about the units with the key liveness: of clients that wait, and of a port on which the unit does
// not listen. Neither proves that another host would do better, so neither is a failure.

const (
	// longWait is how long a client must have waited for the server to count as full.
	longWait = time.Second
	// fullMemory keeps that warning steady under a server that takes its clients in bursts.
	fullMemory = 10 * time.Second
	// clientsInterval is the time between two looks.
	clientsInterval = 2 * time.Second
	// listenersInterval is the time between two questions to systemd about the sockets of a unit, while all is well.
	listenersInterval = 6 * time.Second
	// A look costs more on a host with many connections. The pause after it is costFactor times as long as it took,
	// up to fullMemory.
	costFactor = 50
)

// clientWatch follows the clients of one unit during one tenure.
type clientWatch struct {
	Service
	ports  []uint16  // of the unit's TCP sockets and of the key
	listed time.Time // when they were read
	// misses counts the looks in a row at which the unit did not listen at its key. One can be a start or a reload.
	misses  int
	mistake diag.Diagnostic // of the last miss
	full    diag.Diagnostic // of the last look at which a client had waited for long
	// fullAt is when that look was.
	fullAt time.Time
}

// WatchClients keeps the warnings up to date while this host serves, until ctx is done.
func (m *Manager) WatchClients(ctx context.Context) {
	defer m.setClientWarnings(nil)
	var watches []*clientWatch
	for ctx.Err() == nil {
		changed := m.Changed()
		watches = m.renewWatches(watches)
		began := time.Now()
		var warnings []diag.Diagnostic
		for _, w := range watches {
			warnings = append(warnings, w.look(ctx, m.host)...)
		}
		m.setClientWarnings(warnings)
		if len(watches) > 0 {
			cost := min(costFactor*time.Since(began), fullMemory)
			wait.Sleep(ctx, wait.Coalesced(max(clientsInterval, cost)))
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// renewWatches returns a watch for each running unit with the key, and keeps those of old that still fit.
func (m *Manager) renewWatches(old []*clientWatch) (watches []*clientWatch) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, u := range m.units {
		if !u.Liveness.IsValid() || u.verdict().Phase != Up {
			continue
		}
		w := &clientWatch{Service: u.Service}
		if i := slices.IndexFunc(old, func(w *clientWatch) bool { return w.Service == u.Service }); i >= 0 {
			w = old[i]
		}
		watches = append(watches, w)
	}
	return watches
}

func (m *Manager) setClientWarnings(warnings []diag.Diagnostic) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.clientWarnings = warnings
}

// look returns the unit's present warnings.
func (w *clientWatch) look(ctx context.Context, host Systemd) (warnings []diag.Diagnostic) {
	if w.misses > 0 || time.Since(w.listed) >= listenersInterval {
		w.readListeners(ctx, host)
	}
	if w.misses > 1 {
		warnings = append(warnings, w.mistake)
	}
	if traffic, err := host.Traffic(w.ports); err == nil && traffic.Wait >= longWait {
		w.full = diag.Full(w.Unit, traffic.Port)
		w.fullAt = time.Now()
	}
	if time.Since(w.fullAt) < fullMemory {
		warnings = append(warnings, w.full)
	}
	return warnings
}

// readListeners renews the unit's ports, and counts a miss if it does not listen at the address of its key.
func (w *clientWatch) readListeners(ctx context.Context, host Systemd) {
	listeners, known := listenersOf(ctx, host, []Service{w.Service})
	listeners = slices.DeleteFunc(slices.Clone(listeners), func(l netstate.Listener) bool { return l.UDP })
	w.listed = time.Now()
	// A server that is full at one port keeps the clients of all its ports waiting.
	w.ports = []uint16{w.Liveness.Port()}
	listens := false
	var elsewhere []string
	for _, l := range listeners {
		w.ports = append(w.ports, l.At.Port())
		listens = listens || (l.At.Port() == w.Liveness.Port() && l.Accepts(w.Liveness.Addr()))
		elsewhere = append(elsewhere, l.String())
	}
	if listens || !known {
		w.misses = 0
		return
	}
	w.misses++
	slices.Sort(elsewhere)
	w.mistake = diag.LivenessMisplaced(w.Unit, w.Liveness, slices.Compact(elsewhere))
}
