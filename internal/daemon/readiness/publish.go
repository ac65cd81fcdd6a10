package readiness

import (
	"context"
	"time"

	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/wait"
)

// publishTimeout is how long [Monitor.Publish] waits for a peer that does not answer.
const publishTimeout = time.Second

// Publish sends this host's present report to its peers, and waits until those that answer have it. Without it, the
// hosts would go on comparing a configuration that a reload has replaced, and warn of differences that are gone.
func (m *Monitor) Publish(ctx context.Context) {
	parts := m.cfg.Parts()
	m.mu.Lock()
	m.refresh(parts)
	version := m.version
	m.urgent = version
	m.mu.Unlock()
	m.wake()
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	for !m.isPublished(version) {
		if !wait.Sleep(ctx, 5*time.Millisecond) {
			return
		}
	}
}

func (m *Monitor) isPublished(version int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.links {
		if l.works() && l.delivered < version {
			return false
		}
	}
	return true
}

// wake makes [Monitor.Run] look for news now, and not at its next tick.
func (m *Monitor) wake() {
	m.woken.Send()
}

// Fetch asks a member for its present parts, by group.
func (m *Monitor) Fetch(ctx context.Context, id string) (map[string]hostreport.Part, error) {
	answer, err := m.cfg.Exchange(ctx, id, m.message())
	if err != nil {
		return nil, err
	}
	return answer.Own.Groups, nil
}
