package doctor

import (
	"context"
	"errors"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/store"
)

// storeEffect is what a problem with the store leads to.
const storeEffect = "if another host is lost, the VIP may be down"

// storeTimeout is shorter than doctor's limit for a check, so that a store that hangs is named, and not the disk.
const storeTimeout = 25 * time.Second

// witness tests the store of the witness or, without one, the file with its credentials.
func witness(ctx context.Context, s Subject) []diag.Diagnostic {
	if s.Witness.URL != "" && !pair.IsURL(s.Witness.URL) {
		ctx, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		return s.Store(ctx)
	}
	if err := store.CheckFile(s.Witness.CredentialsFile); err != nil {
		return []diag.Diagnostic{diag.StoreUnusable(s.Config.Node.Name, err.Error(), hint.Of(err))}
	}
	return nil
}

// Store tests the store of the witness, and compares the latency of its writes with detect.
func (s Subject) Store(ctx context.Context) []diag.Diagnostic {
	speed, err := s.TryStore(ctx, s.Witness)
	if err != nil {
		text := "the witness can't be in " + s.Witness.URL + ": " + err.Error()
		return []diag.Diagnostic{diag.StoreUnusable(s.Config.Node.Name, text, hint.Of(err))}
	}
	// A holder that loses contact with the other hosts starts to write after 3/8 of detect, and its lease expires
	// after 6/8.
	most := s.Detect * 3 / 8
	if speed.SlowestWrite < most {
		return nil
	}
	enough := (speed.SlowestWrite*8/3 + 100*time.Millisecond).Truncate(100 * time.Millisecond)
	outage := display.Span(speed.SlowestWrite - most)
	return []diag.Diagnostic{
		diag.StoreSlow(s.Witness.URL, display.Span(speed.SlowestWrite), outage, config.FormatDuration(enough)),
	}
}

// openAndTry tests a store from this host, which takes some seconds.
func openAndTry(ctx context.Context, at config.Witness) (store.Speed, error) {
	s, err := store.Open(at.URL, at.CredentialsFile)
	if err != nil {
		return store.Speed{}, err
	}
	defer s.Close()
	return s.Try(ctx)
}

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
