package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// expectOne fails unless reasons is one text that contains want, or is empty like want.
func expectOne(t *testing.T, name string, reasons []string, want string) {
	t.Helper()
	if want == "" && len(reasons) == 0 {
		return
	}
	if want == "" || len(reasons) != 1 || !strings.Contains(reasons[0], want) {
		t.Errorf("%s: the reasons are %q, want %q", name, reasons, want)
	}
}

func TestRowIsLostOnlyIfVipdDoesWorseThanTheControl(t *testing.T) {
	requests := slices.Repeat([]string{"GET / 200"}, 20)
	probes := slices.Repeat([]string{"GET /probe 400"}, 15)
	control := observation{failed: 3, broken: 1, log: requests}
	for name, c := range map[string]struct {
		vipd observation
		want string
	}{
		"the same":            {control, ""},
		"better":              {observation{}, ""},
		"one more failure":    {observation{failed: 4}, "4 requests failed, against 3"},
		"one more break":      {observation{broken: 2}, "2 connections broke, against 1"},
		"a move":              {observation{movedTo: []string{"vm2"}}, "moved to vm2"},
		"a wrong status":      {observation{status: statusRecord{wrong: []string{"it is down"}}}, "it is down"},
		"a true warning":      {observation{status: statusRecord{overload: overloadCodes}}, ""},
		"a few more lines":    {observation{log: slices.Concat(requests, probes[:3])}, ""},
		"a line every second": {observation{log: slices.Concat(requests, probes)}, `such as "GET /probe 400"`},
		"no switchover":       {observation{err: errors.New("switchover: no answer")}, "no answer"},
	} {
		expectOne(t, name, row{vipd: c.vipd, control: control}.losses(), c.want)
	}
}

func TestRowIsVoidIfTheControlDoesNotShowTheCondition(t *testing.T) {
	ban := firewallBan(80)
	full := fullOfRequests(5)
	for name, c := range map[string]struct {
		condition condition
		control   observation
		want      string
	}{
		"served":         {idle(), observation{}, ""},
		"no set-up":      {idle(), observation{err: errors.New("set-up")}, "keepalived: set-up"},
		"moved":          {idle(), observation{movedTo: []string{"vm2"}}, "moved"},
		"never served":   {idle(), observation{failed: 2}, "no request was served"},
		"full, queued":   {full, observation{slowest: 2 * slowTime}, ""},
		"full, refused":  {full, observation{failed: 5, slowest: slowTime}, ""},
		"not full":       {full, observation{slowest: slowTime}, "not full"},
		"a working ban":  {ban, observation{limited: true}, ""},
		"a ban for show": {ban, observation{}, "not in force"},
	} {
		expectOne(t, name, row{condition: c.condition, control: c.control}.flaws(), c.want)
	}
}

func TestStatusMayWarnOnlyOfARealOverload(t *testing.T) {
	began := time.Now()
	holder := &control.Holder{Name: "vm1"}
	saying := func(code diag.Code, severity diag.Severity) control.Status {
		return control.Status{Holder: holder, Diagnostics: []diag.Diagnostic{{Code: code, Severity: severity}}}
	}
	downSince := func(at time.Time) control.Status {
		return control.Status{Holder: holder, Downtime: []control.Downtime{{Time: at}}}
	}
	for name, c := range map[string]struct {
		status     control.Status
		overloaded bool
		want       string
	}{
		"all is well":           {control.Status{Holder: holder}, false, ""},
		"full, and it is":       {saying("service_full", diag.Warning), true, ""},
		"full, but it is idle":  {saying("service_full", diag.Warning), false, "service_full"},
		"full, as an outage":    {saying("service_full", diag.Critical), true, "service_full"},
		"another warning":       {saying(diag.Other, diag.Warning), true, "other"},
		"no holder":             {control.Status{}, true, "does not name vm1"},
		"an earlier switchover": {downSince(began.Add(-time.Second)), false, ""},
		"downtime in the row":   {downSince(began.Add(time.Second)), true, "downtime"},
	} {
		var r statusRecord
		for range 2 { // a repeated statement is kept once
			r.judge(c.status, truth{holder: "vm1", since: began, overloaded: c.overloaded})
		}
		expectOne(t, name, r.wrong, c.want)
	}
}
