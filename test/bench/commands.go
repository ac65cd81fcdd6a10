package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/test/lab"
)

// This file times the calls of commands_list.go, with the real program against real daemons.

const (
	commandRuns   = 3
	repeatTime    = time.Second / 2 // a call that takes longer is not repeated
	commandGroups = 30
	longDetect    = 2 * time.Second
	adminPort     = 7610
	// A group lists its last 100 moves in the status, and archives 300 more.
	listedMoves, archivedMoves = 100, 300

	took    = "took"
	silence = "silence" // before the first output
)

// The clusters, and the situations in which they are asked.
const (
	oneGroup     = "1 group"
	thirtyGroups = "30 groups"
	twoHosts     = "2 hosts and a store"

	shortHistory = "short history"
	longHistory  = "long history"
	standbyDown  = "a standby is down"
	holderDown   = "the former holder is down"
	slowUp       = "long detect"
	slowDown     = "long detect, a standby is down"
)

// stopwatch times calls in one cluster.
type stopwatch struct {
	*arena
	bench     *bench
	record    *record
	situation string
	holding   *lab.Host
	down      *lab.Host        // nil while all hosts are up
	store     string           // the URL of the witness's store
	token     control.NewToken // the last one that was created
}

func measureCommands(ctx context.Context, b *bench, r *record) (err error) {
	one := plainVipd()
	one.name = oneGroup
	two := witnessVipd()
	two.name = twoHosts
	for _, s := range []system{two, one, groupedVipd(thirtyGroups, commandGroups)} {
		s.byHand = true
		s.admin = true
		a, failure := openArena(ctx, s, b.vipd)
		if failure != nil {
			return errors.Join(err, failure)
		}
		w := &stopwatch{arena: a, bench: b, record: r, situation: shortHistory}
		err = errors.Join(err, w.run(ctx), a.Close())
	}
	return err
}

// run takes the cluster through its situations.
func (w *stopwatch) run(ctx context.Context) error {
	script := []func(context.Context) error{w.found, w.withShortHistory, w.withLongHistory, w.withHostsDown, w.dissolve}
	switch w.system.name {
	case oneGroup:
		script = []func(context.Context) error{w.found, w.withShortHistory, w.withLongHistory, w.withHostsDown, w.withLongDetect, w.dissolve}
	case twoHosts:
		script = []func(context.Context) error{w.found, w.withWitness}
	}
	for _, part := range script {
		if err := part(ctx); err != nil {
			return fmt.Errorf("%s, %s: %w", w.system.name, w.situation, err)
		}
		w.bench.note("%s, %s", w.system.name, w.situation)
	}
	return nil
}

func (w *stopwatch) found(ctx context.Context) error {
	w.holding = w.Hosts[0]
	err := w.time(ctx, w.holding, clusterSteps().init)
	for _, h := range w.Hosts[1:] {
		if err == nil {
			err = poll(ctx, "a token is created", func() bool { return w.time(ctx, w.holding, tokenCreation()) == nil })
		}
		if err == nil {
			err = w.time(ctx, h, clusterSteps().join)
		}
	}
	return err
}

func (w *stopwatch) withShortHistory(ctx context.Context) error {
	if err := errors.Join(w.becomeWhole(ctx), w.timeRoutine(ctx)); err != nil {
		return err
	}
	return w.time(ctx, w.standby(), rareChanges()...)
}

// withLongHistory fills the history, the downtime ledger and the events of all groups by switchovers.
func (w *stopwatch) withLongHistory(ctx context.Context) error {
	w.situation = longHistory
	moving, moves := errgroup.WithContext(ctx)
	moving.SetLimit(4)
	for i := range w.vips() {
		n := listedMoves
		if i == 0 {
			n += archivedMoves
		}
		moving.Go(func() error { return w.move(moves, i, w.bench.runs(n)) })
	}
	if err := errors.Join(moving.Wait(), w.becomeWhole(ctx)); err != nil {
		return err
	}
	return w.timeRoutine(ctx)
}

// move switches a group over n times.
func (w *stopwatch) move(ctx context.Context, group, n int) error {
	daemon := control.NewClient(w.socket(w.Hosts[0], group), "")
	for i := range n {
		err := poll(ctx, "a switchover succeeds", func() bool {
			_, err := control.PostTransfer.Call(ctx, daemon, control.Transfer{Node: w.Hosts[i%2].Name, Hasty: true})
			return err == nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *stopwatch) withHostsDown(ctx context.Context) error {
	if err := errors.Join(w.withDown(ctx, standbyDown, w.standby()), w.becomeWhole(ctx)); err != nil {
		return err
	}
	return w.withDown(ctx, holderDown, w.holding)
}

// withDown silences a host, and times the calls once the others have noticed that.
func (w *stopwatch) withDown(ctx context.Context, situation string, h *lab.Host) error {
	w.situation = situation
	w.down = h
	if err := crash().cause(ctx, w.arena, h); err != nil {
		return err
	}
	lab.Pause(ctx, 2*w.system.detection()+connectTime)
	if w.holding == h {
		w.holding = w.Others(h)[0]
	}
	if err := w.gatherGroups(ctx); err != nil {
		return err
	}
	return w.timeRoutine(ctx)
}

func (w *stopwatch) withLongDetect(ctx context.Context) error {
	if err := w.becomeWhole(ctx); err != nil {
		return err
	}
	w.situation = slowUp
	w.system.detect = longDetect
	if err := errors.Join(w.time(ctx, w.standby(), clusterSteps().detect), w.timeRoutine(ctx)); err != nil {
		return err
	}
	return w.withDown(ctx, slowDown, w.standby())
}

// dissolve removes the host that is down, and then the standby.
func (w *stopwatch) dissolve(ctx context.Context) error {
	return w.time(ctx, w.standby(), clusterSteps().remove, clusterSteps().leave)
}

func (w *stopwatch) withWitness(ctx context.Context) error {
	store, err := w.StartStore(storeDelay)
	if err != nil {
		return err
	}
	w.store = store.URL
	s := clusterSteps()
	if err := errors.Join(w.time(ctx, w.holding, s.addWitness), w.becomeWhole(ctx), w.timeRoutine(ctx)); err != nil {
		return err
	}
	if err := errors.Join(w.withDown(ctx, standbyDown, w.standby()), w.becomeWhole(ctx)); err != nil {
		return err
	}
	w.situation = shortHistory
	return w.time(ctx, w.holding, s.removeWitness, s.pair)
}

// becomeWhole brings the host back that is down, and all groups to one holder.
func (w *stopwatch) becomeWhole(ctx context.Context) error {
	if w.down != nil {
		if err := crash().repair(ctx, w.arena, w.down); err != nil {
			return err
		}
		w.down = nil
	}
	lab.Pause(ctx, connectTime)
	if err := poll(ctx, "all hosts vote in all groups", func() bool { return w.allVote(ctx) }); err != nil {
		return err
	}
	return w.gatherGroups(ctx)
}

// gatherGroups moves all groups to w.holding, and lets the cluster come to rest.
func (w *stopwatch) gatherGroups(ctx context.Context) error {
	defer lab.Pause(ctx, connectTime)
	return poll(ctx, w.holding.Name+" has all groups", func() bool {
		missing := w.groupsNotOn(ctx, w.holding)
		for _, i := range missing {
			daemon := control.NewClient(w.socket(w.holding, i), "")
			_, _ = control.PostTransfer.Call(ctx, daemon, control.Transfer{Node: w.holding.Name}) // the next poll repeats it
		}
		return len(missing) == 0
	})
}

// standby returns a standby that is up, or the holder if there is none.
func (w *stopwatch) standby() *lab.Host {
	for _, h := range w.Others(w.holding) {
		if h != w.down {
			return h
		}
	}
	return w.holding
}

// timeRoutine times the routine changes, and then the reads, so that there is a move to explain.
func (w *stopwatch) timeRoutine(ctx context.Context) error {
	err := w.time(ctx, w.standby(), routineChanges()...)
	lab.Pause(ctx, connectTime)
	for _, h := range []*lab.Host{w.holding, w.standby()} {
		for _, c := range append(reads(), reloadOfAll()) {
			began := time.Now()
			for n := 0; n < w.bench.runs(commandRuns) && time.Since(began) < repeatTime; n++ {
				err = errors.Join(err, w.time(ctx, h, c))
			}
		}
	}
	return err
}

// time makes calls on a host, and records the times of those that work.
func (w *stopwatch) time(ctx context.Context, h *lab.Host, calls ...call) (failures error) {
	role := "standby"
	if h == w.holding {
		role = "holder"
	}
	for _, c := range calls {
		measure := w.request
		if strings.HasPrefix(c.line, "vipd ") {
			measure = w.execute
		}
		seen, err := measure(ctx, h, w.expand(c.line, h))
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s on the %s: %w", c.name(), role, err))
			continue
		}
		w.record.observed(seen, c.name(), w.system.name, w.situation, role)
	}
	return failures
}

// expand replaces the placeholders in a call for the host h.
func (w *stopwatch) expand(line string, h *lab.Host) string {
	group := ""
	if w.system.groups > 0 {
		group = "-g " + groupName(0)
	}
	down := ""
	if w.down != nil {
		down = w.down.Name
	}
	now := time.Now()
	period := url.Values{"from": {now.Add(-time.Minute).Format(time.RFC3339)}, "to": {now.Format(time.RFC3339)}}
	return strings.NewReplacer(
		"GROUP", group, "SELF", h.Name, "HOLDER", w.holding.Name, "DOWN", down, "PEER", w.holding.Address.String(),
		"TOKEN", w.token.Text, "STORE", w.store, "FILE", reportFile, "PERIOD", period.Encode(), "ID", w.token.ID,
	).Replace(line)
}

const reportFile = "report.tar.gz"

// execute runs a command line.
func (w *stopwatch) execute(ctx context.Context, h *lab.Host, line string) (observation, error) {
	args := strings.Fields(line)[1:]
	r, err := h.TimeVipd(ctx, args...)
	_ = os.Remove(filepath.Join(h.Dir, reportFile)) // most commands write none
	if err == nil && r.Code != 0 && !w.mayFail(line) {
		err = fmt.Errorf("exit code %d: %s", r.Code, r.Stderr)
	}
	if err == nil && line == tokenCreation().line {
		err = json.Unmarshal([]byte(r.Stdout), &w.token)
	}
	return observation{took: ms(r.Took), silence: ms(r.Silence)}, err
}

// mayFail reports whether an exit code other than 0 is a right answer to a command line.
func (w *stopwatch) mayFail(line string) bool {
	judges := line == "vipd status --check" || line == "vipd doctor"
	return judges || (line == reloadOfAll().line && w.down != nil)
}

// request sends a GET to the first group's control socket, or to the admin port.
func (w *stopwatch) request(ctx context.Context, h *lab.Host, line string) (observation, error) {
	_, path, _ := strings.Cut(line, "GET ")
	client := w.MonitoringClient(settleTimeout)
	if !strings.HasPrefix(line, "admin ") {
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", w.socket(h, 0))
		}
		client.Transport = &http.Transport{DialContext: dial, DisableKeepAlives: true}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s:%d%s", h.Address, adminPort, path), http.NoBody)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusBadRequest {
		return nil, errors.New(response.Status)
	}
	err = readAnswer(response)
	return observation{took: ms(time.Since(began))}, err
}

// readAnswer reads the body, or the first data of a stream of events.
func readAnswer(response *http.Response) error {
	body := bufio.NewReader(response.Body)
	if !strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		_, err := io.Copy(io.Discard, body)
		return err
	}
	for {
		if line, err := body.ReadString('\n'); err != nil || strings.HasPrefix(line, "data:") {
			return err
		}
	}
}

// socket returns the control socket of a group.
func (w *stopwatch) socket(h *lab.Host, group int) string {
	socket := filepath.Join(h.Dir, "vipd.sock")
	if w.system.groups == 0 {
		return socket
	}
	return config.GroupSocket(socket, groupName(group))
}
