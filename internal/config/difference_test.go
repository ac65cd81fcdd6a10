package config

import (
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/vip"
)

// TestEveryKeyChangesAtRunTimeOrSaysWhatToDo fails when a new key has no field.
func TestEveryKeyChangesAtRunTimeOrSaysWhatToDo(t *testing.T) {
	file := regexp.MustCompile("(?s)## A full file.*?```yaml\n(.*?)```").FindStringSubmatch(readManual(t))[1]
	c, err := parse("vipd.yaml", []byte(file), hostname)
	if err != nil {
		t.Fatal(err)
	}
	c.Hooks.Agent = &fence.Device{Targets: map[string]fence.Settings{"vm1": {}}} // the file has hooks.fence in its place
	c.Watchdog.Device = "/dev/watchdog"
	var listed []string
	for _, s := range c.settings() {
		listed = append(listed, regexp.MustCompile(`\[.*\]`).ReplaceAllString(s.key, "[]"))
	}
	for _, k := range keys() {
		inItem := slices.ContainsFunc(listed, func(key string) bool { return strings.HasSuffix(key, "[]") && strings.HasPrefix(k.path, key) })
		words := slices.Contains(listed, strings.TrimSuffix(k.path, "[]"))
		section := k.kind == "a mapping" || slices.Contains(listed, k.path+"[]")
		if !inItem && !words && !section && k.path != "vip.interface" && k.path != "vip.track_carrier" && k.path != "groups.NAME.priority" {
			t.Errorf("%s: give the key a field, and a restart hint if a reload cannot apply it", k.path)
		}
	}
}

// derived are the fields that follow from others, or that the reader does not set.
var derived = []string{
	".File", ".Name", ".Group", ".Groups", ".VIP.Instance", ".VIP.Relay.Own", ".VIP.Relay.Port", ".VIP.Relay.Valid",
	".VIP.Relay.Memory", ".VIP.Relay.Owner", ".Checks.Probe.Vet",
	".Hooks.Instance", ".Hooks.Priority", ".Hooks.Addresses", ".Hooks.Interface", ".Hooks.Vet",
	".Services.OCF",                                 // see TestOCFParametersAreInNoMessage
	".Hooks.Overtime", ".Services.RestartIsLimited", // see TestSettingAShortLimitIsAChangeButNoDifferenceBetweenHosts
	".Cloud.Script.Vet", ".Cloud.Script.Route", ".Cloud.Script.User",
	".Hooks.VetAgent", ".Hooks.Agent.AgentLimit", ".Hooks.Agent.Common.Params.Line", ".Hooks.Routes", ".Checks.Probe.Route",
	".Hooks.User.Credential", ".Hooks.User.Home", ".Checks.Probe.User.Credential", ".Checks.Probe.User.Home",
}

func TestADifferenceInAnyFieldIsFound(t *testing.T) {
	for _, p := range []health.Probe{
		health.Script{},
		health.HTTP{},
		health.TCP{},
		health.Unit{},
		health.Process{},
		health.PIDFile{},
		health.Link{},
		health.File{},
	} {
		fresh := func() *Config {
			return &Config{
				VIP:    vip.Config{Addresses: []vip.Address{{}}, Relay: &vip.RelayConfig{}},
				Checks: []health.Check{{Probe: p}}, Services: []Service{{}}, Cloud: &Cloud{AWS: new(aws)},
				Hooks: hooks.Config{Agent: &fence.Device{Common: fence.Settings{Params: []fence.Param{{}}}}},
			}
		}
		for _, path := range leaves(reflect.ValueOf(fresh()).Elem(), "") {
			after := fresh()
			alter(reflect.ValueOf(after).Elem(), strings.Split(path, ".")[1:])
			if !slices.ContainsFunc(derived, func(d string) bool { return strings.HasPrefix(path+".", d+".") }) && len(Difference(fresh(), after)) == 0 {
				t.Errorf("%T: a change of %s is no difference", p, path)
			}
		}
	}
}

// inside returns what a pointer, an interface or a list has, and v if it is none of these.
func inside(v reflect.Value) reflect.Value {
	switch {
	case (v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface) && !v.IsNil():
		return v.Elem()
	case v.Kind() == reflect.Slice && v.Len() > 0:
		return v.Index(0)
	}
	return v
}

// leaves returns the paths of the exported fields without exported fields of their own.
func leaves(v reflect.Value, path string) []string {
	v = inside(v)
	var found []string
	if v.Kind() == reflect.Struct {
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				found = append(found, leaves(v.Field(i), path+"."+f.Name)...)
			}
		}
	}
	if found == nil {
		return []string{path}
	}
	return found
}

// alter changes the value at a path.
func alter(v reflect.Value, path []string) {
	if v.Kind() == reflect.Interface {
		probe := reflect.New(v.Elem().Type()).Elem()
		alter(probe, path)
		v.Set(probe)
		return
	}
	v = inside(v)
	if len(path) > 0 {
		alter(v.FieldByName(path[0]), path[1:])
		return
	}
	switch {
	case v.CanInt():
		v.SetInt(v.Int() + 1)
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.Kind() == reflect.String:
		v.SetString(v.String() + "x")
	case v.Kind() == reflect.Slice:
		v.Set(reflect.Append(v, reflect.Zero(v.Type().Elem())))
	case v.Type() == reflect.TypeFor[map[string][]string]():
		v.Set(reflect.ValueOf(map[string][]string{"MASTER": {"/bin/true"}}))
	case v.Type() == reflect.TypeFor[map[string]fence.Settings]():
		v.Set(reflect.ValueOf(map[string]fence.Settings{"vm1": {File: "/f"}}))
	case v.Type() == reflect.TypeFor[netip.AddrPort]():
		v.Set(reflect.ValueOf(netip.MustParseAddrPort("192.0.2.1:1")))
	case v.Type() == reflect.TypeFor[netip.Prefix]():
		v.Set(reflect.ValueOf(netip.MustParsePrefix("192.0.2.1/32")))
	}
}

func TestDifference(t *testing.T) {
	before := parsed(t, `
node: {address: 10.11.12.4}
vip: {interface: eth0, addresses: [192.0.2.1, 192.0.2.2]}
checks:
  - {name: a, tcp: 80}
  - {name: b, script: [/bin/sh, -c, "exit 0"]}
`)
	after := parsed(t, `
node: {address: 10.11.12.5, priority: 150}
vip: {interface: eth0, addresses: [{address: 192.0.2.2/32}, 192.0.2.3]}
detect: 0.5s
checks:
  - {name: b, script: [/bin/sh, -c, "exit", "0"], interval: 2s}
  - {name: a, tcp: "127.0.0.1:80"}
probe: {listen: "10.11.12.5:761"}
data_dir: /srv/vipd
`)
	changes := Difference(before, after)
	var lines []string
	for _, c := range changes {
		lines = append(lines, c.Key+": "+c.From+" -> "+c.To)
	}
	want := []string{
		"node.address: 10.11.12.4:7600 -> 10.11.12.5:7600",
		"node.priority: 100 -> 150",
		"vip.addresses[192.0.2.1]: 192.0.2.1/32 on eth0 -> ",
		`checks[b]: /bin/sh -c "exit 0"; interval 1s, timeout 1s, fall 1, rise 1 -> /bin/sh -c exit 0; interval 2s, timeout 2s, fall 1, rise 1`,
		"probe.listen:  -> 10.11.12.5:761",
		"data_dir: /var/lib/vipd -> /srv/vipd",
		"vip.addresses[192.0.2.3]:  -> 192.0.2.3/32 on eth0",
	}
	if diff := cmp.Diff(want, lines); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	problems := &Errors{Problems: after.Obstacles(changes)}
	testkit.Golden(t, "testdata/refused.txt", problems.Error()+"\n")
	if same := Difference(before, before); len(same) > 0 {
		t.Errorf("a file differs from itself: %v", same)
	}
}
