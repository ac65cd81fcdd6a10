package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
)

// detects returns the candidate values of detect, in ascending order.
func detects() []time.Duration {
	return []time.Duration{100 * time.Millisecond, 200 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second, 3 * time.Second}
}

// maxRoundTrip returns the maximum round-trip time that a value of detect
// supports (docs/install.md, "Requirements").
func maxRoundTrip(detect time.Duration) time.Duration { return detect / 25 }

// heartbeats measures the conditions that heartbeats face: network delay and
// loss, and CPU starvation on this host.
func heartbeats(ctx context.Context, h *Host) ([]Finding, error) {
	peers, unknown := h.peers()
	before := h.processorTime()
	values := detects()
	if !slices.Contains(values, h.detect()) {
		values = append(values, h.detect())
		slices.Sort(values)
	}
	w, err := watchPeers(ctx, h.cfg.Node.Address.Addr(), peers, values, h.watch)
	if err != nil {
		return nil, fmt.Errorf("send echo requests: %w", err)
	}
	h.watched = w.result()
	h.watched.limitAdvice(h.detect())
	h.watched.Stolen = before.stolenUntil(h.processorTime())
	if unknown == nil && len(h.watched.Trials) == 0 {
		unknown = errors.New("too few hosts answer `ping`, so only the timers of this host were watched")
	}
	var silent []string
	for _, way := range h.watched.Ways {
		if way.Answered == 0 {
			silent = append(silent, way.Host)
		}
	}
	if unknown == nil && len(silent) > 0 {
		unknown = noPing(silent)
	}
	return h.judge(h.watched), unknown
}

// representative is the shortest watch from which a lower detect can be recommended.
const representative = 10 * time.Minute

// limitAdvice keeps a short watch from recommending less than the present detect. Such a sample can show that a
// value is too low, but not that it is safe.
func (w *Watched) limitAdvice(present time.Duration) {
	if w.Detect != 0 && w.Time.Duration() < representative {
		w.Detect = max(w.Detect, control.Millis(present))
	}
}

// changeDetect is the alternative remedy if the network cannot be improved.
const changeDetect = "or raise detect with `vipd detect DURATION`"

// judge returns the problems that the measurements imply for the cluster's
// current detect.
func (h *Host) judge(w *Watched) []Finding {
	detect := h.detect()
	found := []Finding(nil)
	text := config.FormatDuration(detect)
	late := w.Late.Duration() > detect/4
	if late {
		found = append(found, Finding{
			What: fmt.Sprintf("this host stalled for %s", display.Span(w.Late.Duration())),
			Why:  fmt.Sprintf("with detect %s the holder loses its lease when it stalls for %s", text, display.Span(detect/2)), Remedy: w.remedyForLate(),
		})
	}
	var far []string
	for _, way := range w.Ways {
		if way.RoundTrip.Duration() > maxRoundTrip(detect) {
			far = append(far, fmt.Sprintf("%s %s", way.Host, display.Span(way.RoundTrip.Duration())))
		}
	}
	if len(far) > 0 {
		found = append(found, Finding{
			What: "high round-trip time: " + strings.Join(far, ", "),
			Why: fmt.Sprintf("detect %s is meant for %s at most: elections take long, and a small disturbance costs the lease",
				text, display.Span(maxRoundTrip(detect))),
			Remedy: "put the hosts nearer to each other, " + changeDetect + "; `vipd doctor --watch 10m` recommends one",
		})
	}
	if lossy := w.lossy(); len(lossy) > 0 {
		found = append(found, Finding{
			What:   "packet loss: " + strings.Join(lossy, ", "),
			Why:    "clients on the same path suffer, and a little more loss costs the lease",
			Remedy: "check the cables, the switch ports and `ip -s link`; if a firewall limits the rate of ping, exempt the members",
		})
	}
	i := slices.IndexFunc(w.Trials, func(t Trial) bool { return t.Detect.Duration() == detect })
	if i >= 0 && w.Trials[i].Lapses > 0 && !late {
		found = append(found, Finding{
			What: fmt.Sprintf("packets between the hosts are lost or late: as the holder, this host would have lost its lease %s in %s",
				times(w.Trials[i].Lapses), w.span()),
			Why:    "each time the VIP is down for a moment, and may move",
			Remedy: "`ping -i 0.01` to the other hosts shows the loss; fix the network, " + changeDetect + "; `vipd doctor --watch 10m` recommends one",
		})
	}
	return found
}

// lossy describes the paths that answer, and lose at least a fiftieth of the requests.
func (w *Watched) lossy() (paths []string) {
	const least = 3 // fewer lost requests may be chance
	for _, way := range w.Ways {
		underWay := int(way.Longest.Duration()/pingInterval) + 1 // when the watch ended
		if lost := way.Asked - way.Answered - underWay; way.Answered > 0 && lost >= max(least, way.Asked/50) {
			paths = append(paths, fmt.Sprintf("%d %% to %s", 100*lost/way.Asked, way.Host))
		}
	}
	return paths
}

func (w *Watched) remedyForLate() string {
	const much = 2 // percent
	if w.Stolen > much {
		return fmt.Sprintf("the hypervisor gave %.0f %% of the CPU time to other machines: move this VM, or choose a size with dedicated CPUs; "+
			"`vipd doctor --watch 10m` recommends a detect until then", w.Stolen)
	}
	return "`top` shows which program uses the CPU; `vipd doctor --watch 10m` recommends a detect for a host that is always busy"
}

func times(n int) string {
	if n == 1 {
		return "once"
	}
	return strconv.Itoa(n) + " times"
}

// processorTime is the total time of all CPUs since boot, in ticks
// (proc_stat(5)).
type processorTime struct{ all, stolen float64 }

func (h *Host) processorTime() processorTime {
	var t processorTime
	line, _, _ := strings.Cut(h.read("proc/stat"), "\n")
	for i, field := range strings.Fields(line) {
		const (
			stolen = 8
			guest  = 9 // the time of guests is part of the user time
		)
		ticks, err := strconv.ParseFloat(field, 64)
		if err != nil || i >= guest {
			continue
		}
		t.all += ticks
		if i == stolen {
			t.stolen = ticks
		}
	}
	return t
}

// stolenUntil returns the CPU steal between t and now, in percent.
func (t processorTime) stolenUntil(now processorTime) float64 {
	if now.all <= t.all {
		return 0
	}
	return 100 * (now.stolen - t.stolen) / (now.all - t.all)
}
