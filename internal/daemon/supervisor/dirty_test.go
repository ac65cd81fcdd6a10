package supervisor

import (
	"errors"
	"reflect"
	"testing"

	"github.com/vipd/vipd/internal/fence/dirty"
)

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
