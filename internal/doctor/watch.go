package doctor

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/vip/lan"
)

// Watched holds measurements of the conditions that heartbeats from this host
// would face.
type Watched struct {
	Time   control.Millis `json:"time_ms"`        // duration of the measurement
	Ways   []Way          `json:"ways"`           // one for each other host
	Late   control.Millis `json:"late_ms"`        // maximum timer delay on this host
	Stolen float64        `json:"stolen_percent"` // CPU steal, in percent
	Trials []Trial        `json:"trials"`         // empty if too few hosts answer echo requests
	// Detect is the smallest candidate value that suits this host and its
	// network; 0 if none does.
	Detect control.Millis `json:"recommended_detect_ms"`
}

// Way holds ping statistics for the path to another host.
type Way struct {
	Host      string         `json:"host"`
	Asked     int            `json:"asked"` // echo requests, 100 each second
	Answered  int            `json:"answered"`
	RoundTrip control.Millis `json:"round_trip_ms"` // the mean
	Longest   control.Millis `json:"longest_ms"`
}

// Trial is how often this host would have lost its lease as the holder, with one value of detect.
type Trial struct {
	Detect control.Millis `json:"detect_ms"`
	Lapses int            `json:"lapses"`
}

// maxOutstanding is how many requests are tracked while awaiting a reply: 10 s
// worth.
const maxOutstanding = 1000

// watch sends echo requests and records the replies. Its fields are guarded by
// mu.
type watch struct {
	began time.Time

	mu     sync.Mutex
	last   int                           // the number of the last request
	sent   [maxOutstanding]time.Duration // send time of each recent request, by number
	ways   []Way
	trials []*trial
	late   time.Duration
}

// watchPeers watches for d, or until ctx ends. It tries each value of detect. It needs CAP_NET_RAW.
func watchPeers(ctx context.Context, own netip.Addr, peers []peer, detects []time.Duration, d time.Duration) (*watch, error) {
	w := &watch{last: -1, ways: make([]Way, len(peers))}
	for _, detect := range detects {
		w.trials = append(w.trials, newTrial(detect, len(peers)))
	}
	var conns []*lan.EchoConn
	var listening sync.WaitGroup
	defer listening.Wait()
	for i, p := range peers {
		w.ways[i].Host = p.name
		conn, err := lan.DialEcho(own, p.address.Addr())
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		conns = append(conns, conn)
	}
	w.began = time.Now()
	for i, conn := range conns {
		listening.Go(func() { w.listen(i, conn) })
	}
	w.sendRequests(ctx, conns, d)
	return w, nil
}

// sendRequests sends requests for d. Missed intervals are not made up for.
func (w *watch) sendRequests(ctx context.Context, conns []*lan.EchoConn, d time.Duration) {
	next := time.Duration(0)
	for next < d {
		select {
		case <-ctx.Done():
			return
		case <-time.After(next - time.Since(w.began)):
		}
		number, now := w.begin(next)
		for _, conn := range conns {
			_ = conn.Ask(number, lan.EchoSize) // a request that can't leave counts as lost
		}
		next = max(next+pingInterval, now)
	}
}

// begin records a request that was due at the given time.
func (w *watch) begin(due time.Duration) (number int, now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now = time.Since(w.began)
	w.late = max(w.late, now-due)
	w.last++
	w.sent[w.last%maxOutstanding] = now
	for i := range w.ways {
		w.ways[i].Asked++
	}
	for _, t := range w.trials {
		t.checkExpiry(now)
	}
	return w.last, now
}

// listen records a host's replies until its connection is closed.
func (w *watch) listen(peer int, conn *lan.EchoConn) {
	for {
		seq, _, err := conn.Answer()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil {
			w.answered(peer, seq)
		}
	}
}

// answered records a reply. seq is the request's number modulo 65536.
func (w *watch) answered(peer, seq int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	ago := (w.last - seq) & 0xffff
	if ago >= min(maxOutstanding, w.last+1) {
		return // too late, or an answer to another process
	}
	number := w.last - ago
	now := time.Since(w.began)
	sent := w.sent[number%maxOutstanding]
	way := &w.ways[peer]
	took := control.Millis(now - sent)
	way.RoundTrip = (way.RoundTrip*control.Millis(way.Answered) + took) / control.Millis(way.Answered+1)
	way.Longest = max(way.Longest, took)
	way.Answered++
	for _, t := range w.trials {
		t.answered(peer, number, sent, now)
	}
}

// result returns the measurements.
func (w *watch) result() *Watched {
	r := &Watched{Time: control.Millis(time.Since(w.began)), Ways: w.ways, Late: control.Millis(w.late), Trials: []Trial{}}
	for _, t := range w.trials {
		if t.ends < 0 {
			continue // a majority never answered
		}
		r.Trials = append(r.Trials, Trial{control.Millis(t.detect), t.lapses})
		fits := !slices.ContainsFunc(w.ways, func(way Way) bool { return way.RoundTrip.Duration() > maxRoundTrip(t.detect) })
		if r.Detect == 0 && t.suits() && fits {
			r.Detect = control.Millis(t.detect)
		}
	}
	return r
}
