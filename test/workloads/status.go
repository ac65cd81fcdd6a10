package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/lab"
)

// overloadCodes are the warnings that are true of a server that has more work than it can do.
var overloadCodes = []diag.Code{"service_full", "service_unanswered"}

// statusRecord is what vipd's status has said during a row.
type statusRecord struct {
	overload []diag.Code // the true warnings
	wrong    []string    // the first statement of each kind that does not fit a working service
	kinds    []string    // of those
}

// watch asks all hosts for their status every other second, and once more at the end.
func (vipd) watch(ctx context.Context, s *site, overloaded bool, done <-chan struct{}) (r statusRecord) {
	truth := truth{holder: s.holder.Host.Name, overloaded: overloaded, since: time.Now()}
	for last := false; !last; {
		select {
		case <-done:
			last = true
		case <-time.After(2 * time.Second):
		}
		for _, host := range s.hosts {
			status, err := statusOf(ctx, host)
			if err != nil {
				r.object("no status", err.Error())
				continue
			}
			r.judge(status, truth)
		}
	}
	return r
}

func statusOf(ctx context.Context, host *lab.System) (s control.Status, err error) {
	text, err := run(ctx, host, "vipd status -o json")
	if err != nil {
		return s, err
	}
	err = json.Unmarshal([]byte(text), &s)
	return s, err
}

// truth is what the status should say: one host has served without a break since the row began.
type truth struct {
	holder     string
	since      time.Time
	overloaded bool
}

func (r *statusRecord) judge(s control.Status, t truth) {
	if s.Holder == nil || s.Holder.Name != t.holder {
		r.object("holder", fmt.Sprintf("%s does not name %s as the holder", s.Node.Name, t.holder))
	}
	if slices.ContainsFunc(s.Downtime, func(d control.Downtime) bool { return d.Time.After(t.since) }) {
		r.object("downtime", "it records downtime")
	}
	for _, d := range s.Diagnostics {
		isTrue := t.overloaded && d.Severity == diag.Warning && slices.Contains(overloadCodes, d.Code)
		switch {
		case !isTrue:
			r.object(string(d.Code), fmt.Sprintf("%s [%s]", d.Text, d.Code))
		case !slices.Contains(r.overload, d.Code):
			r.overload = append(r.overload, d.Code)
		}
	}
}

func (r *statusRecord) object(kind, statement string) {
	if !slices.Contains(r.kinds, kind) {
		r.kinds = append(r.kinds, kind)
		r.wrong = append(r.wrong, statement)
	}
}
