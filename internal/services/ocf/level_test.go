package ocf

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/hint"
)

// levelHost has one resource, and records its monitors.
type levelHost struct {
	runs     bool
	monitors []Call
}

func (h *levelHost) Run(_ context.Context, _ *Resource, c Call) (code int, output string, err error) {
	switch c.Action {
	case "meta-data":
		return 0, `<resource-agent><actions><action name="monitor" depth="0" timeout="20" interval="5"/>
<action name="monitor" depth="10" timeout="10" interval="30"/><action name="monitor" depth="20" timeout="60" interval="90"/></actions></resource-agent>`, nil
	case "monitor":
		if h.monitors = append(h.monitors, c); !h.runs {
			return codeNotRunning, "", nil
		}
	default:
		h.runs = c.Action == "start"
	}
	return 0, "", nil
}

func (*levelHost) Load() []Record { return nil }

func (*levelHost) Save([]Record) error { return nil }

func TestCheckLevelReachesRecurringMonitorsAndNoProbe(t *testing.T) {
	host := new(levelHost)
	set := NewSet(host, zap.NewNop())
	i := set.Instance(&Resource{Name: "a", CheckLevel: 10})
	i.monitorIfDue(t.Context())
	if err := i.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if set.Instance(&Resource{Name: "a", CheckLevel: 20}) != i {
		t.Fatal("another level makes another resource")
	}
	i.monitored = time.Time{}
	i.monitorIfDue(t.Context())
	if err := i.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	want := []Call{
		{Action: "monitor", Timeout: 20 * time.Second},
		{Action: "monitor", Timeout: 20 * time.Second, Interval: 5 * time.Second, CheckLevel: 10},
		{Action: "monitor", Timeout: time.Minute, Interval: 5 * time.Second, CheckLevel: 20},
		{Action: "monitor", Timeout: time.Minute},
	}
	if !slices.Equal(host.monitors, want) {
		t.Errorf("got %v, want %v", host.monitors, want)
	}
}

func TestCheckLevelIsInTheEnvironmentOnlyIfItIsSet(t *testing.T) {
	if env := (Call{CheckLevel: 20}).environment(); !slices.Contains(env, "OCF_CHECK_LEVEL=20") {
		t.Errorf("got %v", env)
	}
	if env := (Call{}).environment(); len(env) != 2 { // a script runner may refuse the variable
		t.Errorf("got %v", env)
	}
}

func TestCheckLevelKeepsTheDigestAndTheStoredForm(t *testing.T) {
	const released = `{"name":"a","provider":"b","type":"c","params":null,"timing":{"start":0,"stop":0,"monitor":0,"interval":0}}`
	var plain Resource
	if err := json.Unmarshal([]byte(released), &plain); err != nil {
		t.Fatal(err)
	}
	deep := plain
	deep.CheckLevel = 10
	for r, want := range map[*Resource]string{&plain: released, &deep: strings.TrimSuffix(released, "}") + `,"check_level":10}`} {
		if got, err := json.Marshal(r); string(got) != want || r.Digest() != plain.Digest() {
			t.Errorf("got %s, %v", got, err)
		}
	}
}

func TestCheckLevelAsAParameterPointsToItsKey(t *testing.T) {
	problems := Metadata{}.checkParams(&Resource{Params: map[string]string{"OCF_CHECK_LEVEL": "10"}})
	if len(problems) != 1 || !strings.Contains(hint.Of(problems[0]), "check_level") {
		t.Errorf("got %v", problems)
	}
}
