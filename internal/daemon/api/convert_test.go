package api

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/cloud/azure"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/daemon/evacuate"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/diag"
)

// A conversion of a value without empty fields must return a value without empty fields.
func TestNoConversionForgetsAField(t *testing.T) {
	status := filled[cluster.Status]()
	status.Removed = false // a removed member no longer knows what the cluster was
	after := filled[cluster.Change]()
	after.Term = 100
	stored := filled[cluster.WitnessStatus]()
	stored.URL = "azure://example/vipd/store-1"
	tests := []struct {
		made    any
		without []string // fields that have another source
	}{
		{publicCluster(status), []string{
			"Cluster.Members[0].Store", "Cluster.ServiceStopped", "Cluster.DetectChanged", "Cluster.Witness", "Cluster.Pair",
			"Cluster.Forming", "Cluster.Removed", "Cluster.Claimant",
		}},
		{publicWitness(stored, time.Now()), nil},
		{publicHolder(status), nil},
		{publicLease(status), nil},
		{publicCheck(filled[health.Result]()), nil},
		{change(filled[cluster.Change]()), nil},
		{publicDay(filled[cluster.Day]()), nil},
		{publicDrill(filled[cluster.Drill](), cluster.History{after}), []string{"Drill.Outage"}}, // the member could not watch
		{publicToken(filled[cluster.Token]()), nil},
		{publicForecast(filled[agent.Forecast]()), nil},
		{feature.HealthChanged(filled[health.Verdict]()), nil},
		{evacuate.AzureHost(status.Members[0], status), []string{"Host.Fit", "Host.Heard", "Host.Mute"}}, // the member has an obstacle
		{evacuate.ScheduledEvents([]azure.Event{filled[azure.Event]()})[0], nil},
	}
	for _, test := range tests {
		v := reflect.Indirect(reflect.ValueOf(test.made))
		if got := empty(v, v.Type().Name()); !slices.Equal(got, test.without) {
			t.Errorf("%T: empty are %q, want %q", test.made, got, test.without)
		}
	}
	if removed := publicCluster(cluster.Status{Removed: true}); !removed.Removed {
		t.Error("a host that was removed does not say so")
	}
}

// The test above would also pass if empty never found a field.
func TestAnEmptyFieldIsFound(t *testing.T) {
	c := control.Cluster{ID: "x", Members: []control.Member{{Name: "x"}}}
	if got := empty(reflect.ValueOf(c), "Cluster"); !slices.Contains(got, "Cluster.Detect") || !slices.Contains(got, "Cluster.Members[0].ID") {
		t.Errorf("found only %q", got)
	}
}

// filled returns a T without empty exported fields. The numbers grow from field to field.
func filled[T any]() (value T) {
	n := 0
	fill(reflect.ValueOf(&value).Elem(), &n)
	return value
}

func fill(v reflect.Value, n *int) {
	*n++
	switch {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(int64(*n), 0)))
	case v.CanInt():
		v.SetInt(int64(*n) * int64(time.Millisecond))
	case v.CanUint():
		v.SetUint(uint64(*n))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), n)
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			fill(field, n)
		}
	}
}

// empty returns the names of the fields with zero values in v, at any depth.
func empty(v reflect.Value, name string) []string {
	var found []string
	switch {
	case v.IsZero():
		return []string{name}
	case v.Kind() == reflect.Pointer:
		return empty(v.Elem(), name)
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			found = append(found, empty(v.Index(i), fmt.Sprintf("%s[%d]", name, i))...)
		}
	case v.Kind() == reflect.Struct && v.Type() != reflect.TypeFor[time.Time]():
		for i := range v.NumField() {
			found = append(found, empty(v.Field(i), name+"."+v.Type().Field(i).Name)...)
		}
	}
	return found
}

func TestStoppedClockMakesDowntimeALowerBound(t *testing.T) {
	for _, c := range []struct{ code, lost, want string }{
		{diag.LostClockStopped, "any words", "at least"},
		{"", "the others continued without this host: this host and its clock stood still", "at least"}, // as stored without a code
		{diag.LostIneligible, "the script says: its clock stood still", "exact"},
	} {
		if got := change(cluster.Change{Measured: cluster.Exact, LostCode: c.code, Lost: c.lost}).Measured; got != c.want {
			t.Errorf("%q, %q: measured %q, want %q", c.code, c.lost, got, c.want)
		}
	}
}
