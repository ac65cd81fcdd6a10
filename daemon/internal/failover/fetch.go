package failover

import (
	"context"

	"github.com/vipd/vipd/internal/readiness"
)

// Fetch asks a member for its present part in a group. That is empty if the member's release has no reports.
func (m *Monitor) Fetch(ctx context.Context, id, group string) (readiness.Part, error) {
	answer, err := m.cfg.Exchange(ctx, id, m.message())
	if err != nil || answer == nil {
		return readiness.Part{}, err
	}
	return answer.Own.Groups[group], nil
}
