// Package readiness tells whether a failover would work now.
//
// A failover needs things that the steady state does not exercise, such as connections between the standbys. Each
// host verifies its part at intervals, and its [Monitor] exchanges the resulting report with all other voters. The
// exchange is itself the test of the connections and the certificates. Reports stay out of the replicated log, so that
// they also travel when a disk fails. [Assess] combines them with the cluster's status. Nothing here moves a VIP.
package readiness

import (
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/config/drift"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/wait"
)

const (
	// retryInterval is the time between two attempts after a failure.
	retryInterval = 2 * time.Second
	// confirmations is how many attempts in a row must fail before a link counts as blocked.
	confirmations = 3
)

// Config holds the dependencies of a [Monitor]. Probes may be empty.
type Config struct {
	Status func() cluster.Status                // of the default group
	Ask    func(context.Context) cluster.Status // Status, with the leader's contacts
	// Exchange sends a message to a member over a new connection.
	Exchange func(ctx context.Context, id string, m hostreport.Message) (hostreport.Message, error)
	// FetchListing asks a member for a part of a listing that one of its messages has named.
	FetchListing func(ctx context.Context, id string, r drift.Request) (drift.Chunk, error)
	Parts        func() map[string]hostreport.Part // must not block
	Probes       []hostreport.Probe
	Changed      func() // is called when [Monitor.Knowledge] has changed, and at intervals; must not block
}

// Monitor verifies this host's part in a failover, and collects the reports of the other hosts. Its methods are safe
// for concurrent use.
type Monitor struct {
	cfg   Config
	woken wait.Signal // see [Monitor.wake]

	mu       sync.Mutex // never held during a call to cfg
	links    map[string]*link
	problems [][]hostreport.Problem // by probe
	direct   map[string]received
	relayed  map[string]received
	last     hostreport.Report        // this host's, at the last tick
	version  int                      // counts the changes of last and direct, which the peers are told at once
	urgent   int                      // the last version that must not wait for the next tick
	listings map[string]storedListing // by ID
}

type received struct {
	hostreport.Report
	at time.Time
}

type link struct {
	result    *hostreport.Link // nil if untested
	failures  int              // in a row, while the peer was running
	down      bool
	busy      bool
	due       time.Time
	told      int // the version that the last exchange was begun for
	delivered int // the version that the peer is known to have
	calls     int // counts the reports that the peer has sent without being asked
}

// works reports whether the last exchange has succeeded, or none has ended yet.
func (l *link) works() bool { return l.failures == 0 && !l.down }

// NewMonitor returns a monitor, which answers at once and verifies once it runs.
func NewMonitor(cfg Config) *Monitor {
	return &Monitor{
		cfg: cfg, links: make(map[string]*link), problems: make([][]hostreport.Problem, len(cfg.Probes)),
		direct: make(map[string]received), relayed: make(map[string]received),
		woken: wait.NewSignal(), listings: make(map[string]storedListing),
	}
}

func reportInterval(s cluster.Status) time.Duration { return max(hostreport.Interval, 4*s.Detect) }

// Run verifies and exchanges until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	for i := range m.cfg.Probes {
		running.Go(func() { m.runProbe(ctx, i) })
	}
	told := 0
	due := time.Now()
	for {
		s := m.cfg.Status()
		for id, l := range m.due(s, m.cfg.Parts()) {
			running.Go(func() {
				for {
					if again := m.exchange(ctx, s, id, l); !again {
						return
					}
				}
			})
		}
		m.mu.Lock()
		version := m.version
		m.mu.Unlock()
		if version != told || !time.Now().Before(due) { // a relayed report or a new holder has no version
			told = version
			due = time.Now().Add(reportInterval(s))
			m.cfg.Changed()
		}
		select {
		case <-time.After(wait.Coalesced(max(time.Second, s.Detect))):
		case <-m.woken:
		case <-ctx.Done():
			return nil
		}
	}
}

// peers returns the IDs of the other hosts that vote, if this one does.
func peers(s cluster.Status) (ids []string) {
	votes := false
	for _, h := range s.Hosts() {
		if h.ID == s.ID {
			votes = h.Voter && !s.Removed
		} else if h.Voter {
			ids = append(ids, h.ID)
		}
	}
	if !votes {
		return nil
	}
	return ids
}

// due forgets former members and old reports, and returns the links to test now.
func (m *Monitor) due(s cluster.Status, parts map[string]hostreport.Part) map[string]*link {
	ids := peers(s)
	due := make(map[string]*link)
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.links, func(id string, _ *link) bool { return !slices.Contains(ids, id) })
	for _, reports := range []map[string]received{m.direct, m.relayed} {
		maps.DeleteFunc(reports, func(_ string, r received) bool { return time.Since(r.at) > 3*reportInterval(s) })
	}
	m.forgetListings(3 * reportInterval(s))
	m.refresh(parts)
	for _, id := range ids {
		if m.links[id] == nil {
			m.links[id] = new(link)
		}
		l := m.links[id]
		news := l.told != m.version && l.works()
		if !l.busy && (news || !time.Now().Before(l.due)) {
			l.busy = true
			l.told = m.version
			due[id] = l
		}
	}
	return due
}

// refresh brings this host's report up to date. The caller holds m.mu.
func (m *Monitor) refresh(parts map[string]hostreport.Part) {
	if own := m.report(parts); !reflect.DeepEqual(own, m.last) {
		m.last = own
		m.version++
	}
}

// report returns this host's report. The caller holds m.mu.
func (m *Monitor) report(parts map[string]hostreport.Part) hostreport.Report {
	r := hostreport.Report{Links: make(map[string]hostreport.Link), Problems: slices.Concat(m.problems...), Groups: parts}
	for id, l := range m.links {
		if l.result != nil {
			r.Links[id] = *l.result
		}
	}
	r.WriteTime = testedWriteTime(m.cfg.Probes, parts)
	return r
}

func (m *Monitor) message() hostreport.Message {
	parts := m.cfg.Parts()
	m.mu.Lock()
	defer m.mu.Unlock()
	out := hostreport.Message{Own: m.report(parts), Heard: make(map[string]hostreport.Aged)}
	room := maxMessage - size(out.Own)
	for id, r := range m.direct {
		room -= size(r.Report)
		if room > 0 {
			out.Heard[id] = hostreport.Aged{Report: r.Report, Age: time.Since(r.at)}
		}
	}
	return out
}

// maxMessage is how many bytes of reports fit into a call. A longer one would look like a blocked link.
const maxMessage = 56 << 10

func size(r hostreport.Report) int {
	encoded, _ := json.Marshal(r) // it has nothing that could fail
	return len(encoded)
}

// exchange tests one link. It returns true if an unconfirmed failure has taken so long that the next attempt is due.
func (m *Monitor) exchange(ctx context.Context, s cluster.Status, id string, l *link) (again bool) {
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, max(hostreport.Timeout, s.Detect))
	m.mu.Lock()
	calls := l.calls
	m.mu.Unlock()
	answer, err := m.cfg.Exchange(limited, id, m.message())
	if err == nil {
		m.fetchListings(limited, id, answer)
	}
	cancel()
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		s = m.cfg.Ask(ctx)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	l.busy = false
	if err != nil {
		l.fail(s, id, err)
		l.busy = l.failures > 0 && l.failures < confirmations && time.Since(began) >= max(retryInterval, s.Detect)
		return l.busy
	}
	l.result = new(hostreport.Link)
	l.failures = 0
	l.down = false
	l.due = time.Now().Add(reportInterval(s))
	l.delivered = l.told
	if l.calls != calls { // the peer's own call has overtaken the answer, which may be from before a reload
		answer.Own = m.direct[id].Report
	}
	m.receive(id, answer)
	if l.delivered < m.urgent {
		m.wake()
	}
	return false
}

// fail records a failed attempt. That says something about the link only while the cluster works and the peer runs.
func (l *link) fail(s cluster.Status, id string, err error) {
	l.due = time.Now().Add(max(retryInterval, s.Detect))
	l.down = slices.ContainsFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == id && (m.Stopped || m.Contact > s.Detect) })
	if _, led := leader(s); l.down || !led {
		l.failures = 0
		if l.result != nil && l.result.Failure != "" {
			l.result = nil
		}
		l.down = l.down || !led
		return
	}
	l.failures++
	if l.failures == confirmations { // later errors may differ in details
		l.result = &hostreport.Link{Failure: cluster.Brief(err.Error())}
	}
}

// leader returns the leader, if this host hears it.
func leader(s cluster.Status) (cluster.MemberStatus, bool) {
	i := slices.IndexFunc(s.Members, func(m cluster.MemberStatus) bool { return m.ID == s.Leader.ID && m.Contact <= s.Detect })
	if i < 0 {
		return cluster.MemberStatus{}, false
	}
	return s.Members[i], true
}

// Answer is the other end of an exchange. from is the ID of the authenticated caller.
func (m *Monitor) Answer(from string, in hostreport.Message) hostreport.Message {
	m.mu.Lock()
	before := m.version
	m.receive(from, in)
	if l := m.links[from]; l != nil {
		l.calls++
		if l.down {
			l.down = false
			l.due = time.Time{}
		}
	}
	if m.version != before && len(m.unknownListings(in.Own)) > 0 { // the next exchange fetches them
		m.urgent = m.version
		m.wake()
	}
	m.mu.Unlock()
	return m.message()
}

// receive stores a peer's reports. The caller holds m.mu.
func (m *Monitor) receive(from string, in hostreport.Message) {
	if !reflect.DeepEqual(m.direct[from].Report, in.Own) {
		m.version++
	}
	m.direct[from] = received{in.Own, time.Now()}
	for id, heard := range in.Heard {
		if at := time.Now().Add(-max(0, heard.Age)); m.links[id] != nil && at.After(m.relayed[id].at) {
			m.relayed[id] = received{heard.Report, at}
		}
	}
}

// Knowledge is what a host knows of all hosts.
type Knowledge struct {
	Reports  map[string]hostreport.Report // the current ones by member ID, with its own
	Down     []string                     // IDs of the members that neither this host nor the leader reaches
	Listings map[string]drift.Listing     // by the ID that a report has in [hostreport.Part.Listing]
}

// Knowledge returns the newest report of each host. self is this host's ID. It does not block.
func (m *Monitor) Knowledge(self string) Knowledge {
	m.mu.Lock()
	defer m.mu.Unlock()
	k := Knowledge{Reports: map[string]hostreport.Report{self: m.report(m.last.Groups)}}
	k.Listings = make(map[string]drift.Listing)
	for id, l := range m.listings {
		k.Listings[id] = l.Listing
	}
	for id, l := range m.links {
		newest := m.direct[id]
		if relayed := m.relayed[id]; relayed.at.After(newest.at.Add(time.Second)) { // its age lacks the time in transit
			newest = relayed
		}
		if !newest.at.IsZero() {
			k.Reports[id] = newest.Report
		}
		if l.down {
			k.Down = append(k.Down, id)
		}
	}
	return k
}
