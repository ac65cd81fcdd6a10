package main

import (
	"cmp"
	"context"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/versus"
)

// slowFailover is a crash whose outage exceeded [slowest], with what the daemon and the lab saw. Times are in milliseconds.
type slowFailover struct {
	System string             `json:"system"`
	Outage float64            `json:"outage"`
	Stages map[string]float64 `json:"stages"` // of the slowest group, by the daemon's log; nil if it logged none
	CPU    float64            `json:"cpu"`    // the longest delay of a prober, which only needs the CPU
	Disk   float64            `json:"disk"`   // the longest write of [diskWatch]
}

// stageNames lists the fields of the daemon's line "slow failover".
func stageNames() []string {
	return []string{"detection", "pre_vote", "vote", "acknowledgement", "activation"}
}

func (r *record) noteSlow(f slowFailover) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Slow = append(r.Slow, f)
}

// explain collects the evidence on the lane's last run.
func (l *lane) explain(outage float64, ended time.Time) slowFailover {
	f := slowFailover{System: l.system.name, Outage: outage, Stages: slowestStages(l.arena.logs(), l.faulted), Disk: ms(l.disk.longest(l.faulted, ended))}
	for _, p := range l.arena.probers {
		f.CPU = max(f.CPU, ms(longestDelay(p.Timeline(p.At(l.faulted)).Between(0, p.At(ended)))))
	}
	return f
}

// longestDelay returns the longest time by which a round of probes followed the previous one too late.
func longestDelay(t lab.Timeline) (longest time.Duration) {
	last := t.Start
	for _, tick := range t.Ticks {
		if tick.Sent >= 0 {
			longest, last = max(longest, tick.Sent-last-t.Interval), tick.Sent
		}
	}
	return longest
}

// slowestStages returns the durations of the slowest failover that the daemons have logged since a time.
func slowestStages(logs string, since time.Time) (slowest map[string]float64) {
	field := regexp.MustCompile(`"(\w+)": "([0-9.]+m?s)"`)
	for line := range strings.Lines(logs) {
		stamp, fields, found := strings.Cut(line, " WARN slow failover ")
		if at, err := time.Parse(time.RFC3339, stamp); !found || err != nil || at.Before(since) {
			continue
		}
		stages := make(map[string]float64)
		for _, m := range field.FindAllStringSubmatch(fields, -1) {
			d, _ := time.ParseDuration(m[2]) // the pattern admits only durations
			stages[m[1]] = ms(d)
		}
		if stages["took"] > slowest["took"] {
			slowest = stages
		}
	}
	return slowest
}

// diskWatch notices when the disk that all labs share stalls. It syncs one page at intervals.
type diskWatch struct {
	stop func() error

	mu     sync.Mutex
	writes []timedWrite
}

type timedWrite struct{ began, ended time.Time }

const diskInterval = 50 * time.Millisecond

func watchDisk(ctx context.Context) (*diskWatch, error) {
	file, err := os.CreateTemp("", "vipd-bench")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error)
	w := &diskWatch{stop: func() error { cancel(); return errors.Join(<-ended, file.Close()) }}
	go func() {
		err, page := os.Remove(file.Name()), make([]byte, os.Getpagesize())
		for ; err == nil && ctx.Err() == nil; lab.Pause(ctx, diskInterval) {
			began := time.Now()
			if _, err = file.WriteAt(page, 0); err == nil {
				err = unix.Fdatasync(int(file.Fd()))
			}
			w.mu.Lock()
			w.writes = append(w.writes, timedWrite{began, time.Now()})
			w.mu.Unlock()
		}
		ended <- err
	}()
	return w, nil
}

// longest returns the duration of the slowest write in a period.
func (w *diskWatch) longest(from, to time.Time) (d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, write := range w.writes {
		if write.ended.After(from) && write.began.Before(to) {
			d = max(d, write.ended.Sub(write.began))
		}
	}
	return d
}

// tailRows is the number of slow failovers that the page shows for each system. The saved results have all.
const tailRows = 5

func tailTable(r *results) string {
	t := versus.NewMarkdown(slices.Concat([]string{"system", "outage"}, stageNames(), []string{"lab: CPU", "lab: disk"})...)
	var all []slowFailover
	for _, section := range r.Sections {
		all = append(all, section.Slow...)
	}
	slices.SortFunc(all, func(a, b slowFailover) int { return cmp.Compare(b.Outage, a.Outage) })
	for _, name := range crashedSystems() {
		own := slices.DeleteFunc(slices.Clone(all), func(f slowFailover) bool { return f.System != name })
		title := name + ": " + whole(float64(len(own))) + " of " + count(r.of(name, crashed, outage))
		for _, f := range own[:min(len(own), tailRows)] {
			cells := []string{title, whole(f.Outage)}
			for _, stage := range stageNames() {
				cell := "–"
				if d, ok := f.Stages[stage]; ok {
					cell = whole(d)
				}
				cells = append(cells, cell)
			}
			t.Row(append(cells, whole(f.CPU), whole(f.Disk))...)
			title = ""
		}
	}
	return t.String()
}
