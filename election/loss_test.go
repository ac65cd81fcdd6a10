package election

import (
	"context"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"github.com/vipd/vipd/election/lease"
	"github.com/vipd/vipd/internal/diag"
)

func TestALostLeaseHasAReason(t *testing.T) {
	t.Parallel()
	const clock = `\d\d:\d\d:\d\d\.\d{3}`
	tests := map[string]struct {
		lose func(w *network, holder *host, ahead *atomic.Int64)
		want string
		code string
	}{
		"cut off": {
			func(w *network, holder *host, _ *atomic.Int64) {
				w.isolate(holder.cfg.Address.String(), true)
			},
			`^no answer from vm2 since ` + clock + ` and vm3 since ` + clock +
				` \(hint: check the network, and that the other hosts are running\)$`,
			diag.LostNoQuorum,
		},
		"cut off, and briefly starved": {
			func(w *network, holder *host, ahead *atomic.Int64) {
				w.isolate(holder.cfg.Address.String(), true)
				for holder.node.Lease().Left > 30*time.Millisecond {
					time.Sleep(time.Millisecond)
				}
				ahead.Store(int64(40 * time.Millisecond))
			},
			`^no answer from vm2 since `, diag.LostNoQuorum,
		},
		"frozen": {func(_ *network, _ *host, ahead *atomic.Int64) {
			ahead.Store(int64(2 * time.Second))
		}, `^this host stalled for about 2\d{3} ms: `, diag.LostStalled},
		"disk": {func(_ *network, holder *host, _ *atomic.Int64) {
			holder.drive.hang("any")
			write(holder)
		}, `^data directory: a write hangs since `, diag.LostDiskHung},
		"handed over": {func(_ *network, holder *host, _ *atomic.Int64) {
			to, err := holder.node.Mover.Successor(context.Background(), "", lease.Ready)
			if err == nil {
				err = holder.node.Mover.HandOver(context.Background(), to, 0)
			}
			if err != nil {
				holder.t.Error(err)
			}
		}, `^$`, ""},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				ahead := new(atomic.Int64) // of the clock of vm1
				w, hosts := form(t, 3, defaultDetect, func(h *host) {
					if h.cfg.Name == "vm1" {
						h.cfg.Now = func() lease.Instant { return testNow().Add(time.Duration(ahead.Load())) }
					}
				})
				time.Sleep(2 * defaultDetect)
				test.lose(w, hosts[0], ahead)
				for hosts[0].node.Lease().Held {
					time.Sleep(time.Millisecond)
				}
				if got := hosts[0].node.Reporter.WhyLost(); !regexp.MustCompile(test.want).MatchString(got) {
					t.Errorf("got %q, want %s", got, test.want)
				}
				if got := hosts[0].node.Reporter.LostCode(); got != test.code {
					t.Errorf("got the code %q, want %q", got, test.code)
				}
				hosts[0].drive.repair()
				haltAll(t, hosts)
			})
		})
	}
}
