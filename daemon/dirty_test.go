package daemon

import (
	"errors"
	"reflect"
	"testing"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/dirty"
	"github.com/vipd/vipd/internal/ocf"
)

func TestExclusiveGroupHasFencingStorageOrAPlaceForItsVIPs(t *testing.T) {
	plain := func() *config.Config { return serving("", "192.0.2.1/24", "a.service", "b.socket") }
	if isExclusive(plain()) {
		t.Error("a group of plain units is exclusive")
	}
	for name, change := range map[string]func(*config.Config){
		"fencing":         func(c *config.Config) { c.Hooks.Fence = []string{"fence"} },
		"vip_after":       func(c *config.Config) { c.VIPAfter = "a.service" },
		"a mount unit":    func(c *config.Config) { c.Services[1].Unit = "srv.mount" },
		"a swap unit":     func(c *config.Config) { c.Services[1].Unit = "dev-sdb.swap" },
		"an OCF resource": func(c *config.Config) { c.Services[1].OCF = new(ocf.Resource) },
	} {
		c := plain()
		if change(c); !isExclusive(c) {
			t.Errorf("a group with %s is not exclusive", name)
		}
	}
}

func TestFinalReportHasTheResultOfTheStopHooks(t *testing.T) {
	for name, c := range map[string]struct {
		before  dirty.State
		stopped bool
		err     error
		want    dirty.Report
	}{
		"they have not run":     {dirty.MayRun, false, nil, dirty.Report{Service: dirty.MayRun}},
		"they have succeeded":   {dirty.MayRun, true, nil, dirty.Report{Service: dirty.Stopped}},
		"they have failed":      {dirty.MayRun, true, errors.New("busy"), dirty.Report{Service: dirty.MayRun, Failure: "busy"}},
		"it had stopped before": {dirty.Stopped, true, errors.New("busy"), dirty.Report{Service: dirty.Stopped}},
	} {
		if got := finalReport(dirty.Report{Service: c.before, Marked: true, Serves: true}, c.stopped, c.err); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
