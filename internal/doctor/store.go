package doctor

import (
	"context"
	"errors"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
)

// witnessStore says whether there is a store to test. The inspections test it.
func witnessStore(_ context.Context, h *Host) ([]Finding, error) {
	switch url := h.witness().URL; {
	case url == "" && h.statusErr != nil:
		return nil, errors.New("only the daemon knows whether the cluster has a witness, and it does not answer")
	case url == "" || pair.IsURL(url):
		return nil, errNotApplicable
	}
	return nil, nil
}

// witness returns the witness of the cluster, or that of the file if the cluster has none.
func (h *Host) witness() config.Witness {
	at := h.cfg.Witness
	if w := h.status.Cluster.Witness; w != nil {
		at.URL = w.URL
	}
	return at
}
