package setup

import (
	"errors"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/deploy"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/test/testkit"
)

// actions returns the calls that change something, and forgets them.
func (m *machine) actions() string {
	calls := slices.DeleteFunc(m.calls, func(call string) bool {
		return slices.Contains([]string{"show", "is-active", "Cluster", "Check"}, strings.Fields(call)[0])
	})
	m.calls = nil
	return strings.ReplaceAll(strings.Join(calls, ", "), ".service", "")
}

func TestSetupDoesAndReportsOnlyWhatIsNeeded(t *testing.T) {
	const started = "enabled and started vipd.service"
	for name, test := range map[string]struct {
		arrange          func(*machine)
		service          string
		actions, changes string
	}{
		"a running service": {
			func(*machine) {}, "nginx.service",
			"disable nginx, stop nginx, enable vipd, start vipd", "disabled and stopped nginx.service: vipd runs it on the holder; " + started,
		},
		"an idle service": {
			func(m *machine) { m.units["nginx.service"] = newUnit("nginx.service", "inactive", "disabled", nil) }, "nginx.service",
			"enable vipd, start vipd", started,
		},
		"an umbrella and a running vipd": {
			func(m *machine) { m.units[m.Unit] = newUnit(m.Unit, "active", "enabled", nil) }, "db@main.service",
			"stop vipd, Release, disable db, stop db@main, start vipd",
			"disabled db.service, which would start its parts at boot; stopped db@main.service: vipd runs it on the holder; " + started,
		},
	} {
		m := newMachine(t)
		test.arrange(m)
		m.write(t, "")
		changes, err := Run(t.Context(), serving(test.service), m.Host)
		said := regexp.MustCompile("^wrote [^;]+; " + regexp.QuoteMeta(test.changes) + "; a hang of ")
		if got := m.actions(); err != nil || got != test.actions || !said.MatchString(strings.Join(changes, "; ")) {
			t.Errorf("%s: %v\nactions: %s\nchanges: %q", name, err, got, changes)
		}
		if _, text, _ := strings.Cut(testkit.Read(t, m.File), "\nservices:"); !strings.Contains(text, strings.TrimSuffix(test.service, ".service")) {
			t.Errorf("%s: the file has the services %q", name, text)
		}
	}
}

func TestSetupNamesTheKeyOfAStoreOnlyIfBothExist(t *testing.T) {
	for _, c := range []struct{ store, key bool }{{true, true}, {true, false}, {false, true}} {
		m, r := newMachine(t), serving()
		if c.store {
			r.Store = "s3://bucket?region=eu-west-1"
		}
		if c.key {
			create(t, filepath.Join(filepath.Dir(m.File), "witness.key"))
		}
		if m.setUp(t, r); strings.Contains(testkit.Read(t, m.File), "witness.key") != (c.store && c.key) {
			t.Errorf("%+v: %s", c, testkit.Read(t, m.File))
		}
	}
}

func TestSetupWithAWitnessServerNeedsItsToken(t *testing.T) {
	m, r := newMachine(t), serving()
	r.Store = "vipd://10.11.12.6/shop"
	m.refuses(t, r, diag.CodeSetupUnsupported)
	create(t, filepath.Join(filepath.Dir(m.File), "witness.key"))
	m.setUp(t, r)
}

func TestSetupRepeatedStartsOnlyAStoppedVipd(t *testing.T) {
	m := newMachine(t)
	m.setUp(t, serving())
	for active, want := range map[string]string{"active": "", "failed": "start vipd"} {
		m.units[m.Unit]["ActiveState"], m.calls = active, nil
		m.setUp(t, serving())
		if got := m.actions(); got != want {
			t.Errorf("%s: %s", active, got)
		}
	}
	m.refuses(t, Request{VIPs: serving().VIPs, Address: "no address"}, diag.CodeSetupAlreadyMember)
	m.cluster = ""
	m.setUp(t, serving())
	if got := m.actions(); got != "stop vipd, Release, start vipd" || FlagsOf(m.File) == "" {
		t.Errorf("after leaving the cluster: %s", got)
	}
}

func TestSetupChangesNothingIfItsPreparationFails(t *testing.T) {
	for _, failing := range []string{"show vipd.service", "Cluster", "show db@main.service", "show db.service", "Check"} {
		m := newMachine(t)
		m.failing = failing
		if _, err := Run(t.Context(), serving("db@main.service"), m.Host); !errors.Is(err, errFailing) || m.changes > 0 {
			t.Errorf("%s: %v after %d changes", failing, err, m.changes)
		}
	}
	m := newMachine(t)
	m.refuses(t, vips("no address"), diag.CodeSetupBadFlag)
	m.File, m.calls = filepath.Join(m.File, "below a file"), nil
	if _, err := Run(t.Context(), serving(), m.Host); err == nil || slices.Contains(m.calls, "Check") {
		t.Errorf("with an unreadable file: %v after %q", err, m.calls)
	}
	m.Unit = "masked.service"
	m.refuses(t, serving(), diag.CodeSetupUnitUnusable)
}

func TestSetupEndsAtAFailedStep(t *testing.T) {
	for name, arrange := range map[string]func(*machine){
		"vipd does not stop":         func(m *machine) { m.units[m.Unit]["ActiveState"], m.failing = "active", "stop vipd.service" },
		"its gate stays":             func(m *machine) { m.units[m.Unit]["ActiveState"], m.failing = "active", "Release" },
		"the file cannot be written": func(m *machine) { m.File = filepath.Join(m.DataDir, "missing", "vipd.yaml") },
		"the address is not stored":  func(m *machine) { create(t, filepath.Join(m.DataDir, "address", "file")) },
	} {
		m := newMachine(t)
		arrange(m)
		_, err := Run(t.Context(), serving(), m.Host)
		if d, _ := diag.Of(err); err == nil || d.Code != "" || m.cluster != "" {
			t.Errorf("%s: %v after %s", name, err, m.actions())
		}
	}
}

// A rollback could not tell the earlier data from its own.
func TestSetupWritesNoDataIntoADirectoryThatItCannotList(t *testing.T) {
	m := newMachine(t)
	create(t, m.DataDir)
	_, err := Run(t.Context(), serving(), m.Host)
	if failed, _ := errors.AsType[*fs.PathError](err); failed == nil || failed.Path != m.DataDir || m.cluster != "" {
		t.Errorf("%v after %s", err, m.actions())
	}
}

// systemctl disable removes the link to a unit outside systemd's directories.
func TestSetupLinksADisabledUnitAgain(t *testing.T) {
	id := linked(t, "/opt/app.service")
	for failing, links := range map[string]bool{"": true, "link /opt/app.service": true, "disable " + id: false} {
		m := newMachine(t)
		m.units["app.service"], m.failing = newUnit(id, "inactive", "enabled", nil), failing
		if _, err := Run(t.Context(), serving("app.service"), m.Host); (err == nil) != (failing == "") || slices.Contains(m.calls, "link /opt/app.service") != links {
			t.Errorf("%q fails: %v after %s", failing, err, m.actions())
		}
	}
}

func TestSetupReplacesTheExampleOfThisOrAnEarlierRelease(t *testing.T) {
	defer func(shipped string) { deploy.Configuration = shipped }(deploy.Configuration)
	deploy.Configuration += "# not released yet\n"
	for _, example := range []string{deploy.Configuration, testkit.Read(t, "testdata/earlier-example.txt")} {
		m := newMachine(t)
		m.write(t, example)
		if !HasExample(m.File) {
			t.Errorf("%.60q does not count as an example", example)
		}
		if m.setUp(t, serving()); FlagsOf(m.File) == "" || HasExample(m.File) {
			t.Errorf("the file contains %.60q", testkit.Read(t, m.File))
		}
	}
}
