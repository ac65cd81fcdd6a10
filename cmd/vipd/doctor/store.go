package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/pair"
	"github.com/vipd/vipd/store"
)

// witnessStore tests the witness's store, and compares its write latency with
// detect.
func witnessStore(ctx context.Context, h *Host) ([]Finding, error) {
	at := h.cfg.Witness
	if w := h.status.Cluster.Witness; w != nil {
		at.URL = w.URL
	}
	if at.URL == "" && h.statusErr != nil {
		return nil, errors.New("only the daemon knows whether the cluster has a witness, and it does not answer")
	} else if at.URL == "" || pair.IsURL(at.URL) {
		return nil, errNotApplicable
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout-5*time.Second) // time out first, so that the finding names the store; see [check.runWithTimeout]
	defer cancel()
	return TryStore(ctx, at, h.detect(), h.tryStore), nil
}

// TryStore returns the problems of a witness's store. try is [OpenAndTry],
// except in tests.
func TryStore(ctx context.Context, at config.Witness, detect time.Duration, try func(context.Context, config.Witness) (store.Speed, error)) []Finding {
	speed, err := try(ctx, at)
	if err != nil {
		return []Finding{{
			What: fmt.Sprintf("the witness can't be in %s: %v", at.URL, err), Why: "if another host is lost, this host cannot continue alone, and the VIP is down",
			Remedy: cmp.Or(hint.Of(err), "check the network path from this host to the store"),
		}}
	}
	// A holder that loses contact with the other hosts starts to write after 3/8
	// of detect, and its lease expires after 6/8.
	most := detect * 3 / 8
	if speed.SlowestWrite < most {
		return nil
	}
	enough := (speed.SlowestWrite*8/3 + 100*time.Millisecond).Truncate(100 * time.Millisecond)
	return []Finding{{
		What: fmt.Sprintf("a write to %s takes up to %s", at.URL, control.Span(speed.SlowestWrite)),
		Why: fmt.Sprintf("with detect %s, the loss of the standby host takes the VIP down for up to %s: the lease expires before the witness has renewed it",
			config.FormatDuration(detect), control.Span(speed.SlowestWrite-most)),
		Remedy: fmt.Sprintf("use a store closer to the hosts, or run `vipd detect %s`; or accept this short, rare outage", config.FormatDuration(enough)),
	}}
}

// OpenAndTry tests a store from this host, which takes some seconds.
func OpenAndTry(ctx context.Context, at config.Witness) (store.Speed, error) {
	s, err := store.Open(at.URL, at.CredentialsFile)
	if err != nil {
		return store.Speed{}, err
	}
	defer s.Close()
	return s.Try(ctx)
}
