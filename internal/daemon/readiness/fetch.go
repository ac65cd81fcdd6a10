package readiness

import (
	"context"

	"github.com/vipd/vipd/internal/hostreport"
)

// Fetch asks a member for its present parts, by group.
func (m *Monitor) Fetch(ctx context.Context, id string) (map[string]hostreport.Part, error) {
	answer, err := m.cfg.Exchange(ctx, id, m.message())
	if err != nil {
		return nil, err
	}
	return answer.Own.Groups, nil
}
