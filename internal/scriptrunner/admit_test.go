package scriptrunner

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/test/testkit"
)

// directRunner is a runner without a socket. It counts how often it reads the file and vets a script.
type directRunner struct {
	runner
	client        peer
	denial        error // of the client
	broken        error // of the file
	loads, vetted int
	pipe          *os.File
}

func newDirectRunner(t *testing.T, inFile ...Spec) *directRunner {
	r, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); pipe.Close() })
	d := &directRunner{client: 7, pipe: pipe}
	d.authenticate = func(*net.UnixConn) (peer, error) { return d.client, d.denial }
	d.catalog = openCatalog(Source{
		File: configFile,
		Load: func(func(string) bool) ([]Spec, error) { d.loads++; return inFile, d.broken },
		Vet:  func(Spec) (program.User, error) { d.vetted++; return program.User{}, nil },
	}, filepath.Join(t.TempDir(), "web.json"))
	return d
}

func requestFor(op string, s Spec, args ...string) request {
	return request{Op: op, File: configFile, Scripts: []string{s.id()}, Args: args}
}

func TestRunnerNamesTheGuardThatRefusesARequest(t *testing.T) {
	check, notify, agent, fencing := shell("checks[a]", ""), shell("hooks.notify", ""), shell("services[data]", ""), shell("fencing", "")
	agent.Agent, fencing.Fence = []string{"OCF_ROOT=/"}, &fence.Device{Targets: map[string]fence.Settings{"vm1": {}}}
	file, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	usual, confined := func(*directRunner) {}, func(d *directRunner) { d.confined = true }
	for name, test := range map[string]struct {
		arrange func(*directRunner)
		req     request
		refusal string
	}{
		"a foreign client":        {func(d *directRunner) { d.denial = errors.New("only root") }, requestFor(opRun, check), "only root"},
		"an untrusted file":       {func(d *directRunner) { d.broken = errors.New("others can write it") }, requestFor(opRun, check), "others can write it"},
		"output to a file":        {func(d *directRunner) { d.pipe = file }, requestFor(opRun, check), "not a pipe"},
		"a confined agent":        {confined, requestFor(opRun, agent, "stop"), "it is confined"},
		"a confined check":        {confined, requestFor(opRun, check), ""},
		"an agent":                {usual, requestFor(opRun, agent, "stop"), ""},
		"an agent without action": {usual, requestFor(opRun, agent), "this action"},
		"an agent with two":       {usual, requestFor(opRun, agent, "stop", "start"), "this action"},
		"a hook":                  {usual, requestFor(opRun, notify, "INSTANCE", "web", "STOP", "0"), ""},
		"a hook with an option":   {usual, requestFor(opRun, notify, "-x", "web", "STOP", "0"), "these arguments"},
		"a hook with five words":  {usual, requestFor(opRun, notify, "INSTANCE", "web", "STOP", "0", "-x"), "these arguments"},
		"a fencing":               {usual, requestFor(opRun, fencing, "off", "vm1"), ""},
		"a fencing with a third":  {usual, requestFor(opRun, fencing, "off", "vm1", "vm2"), "these arguments"},
		"a reboot":                {usual, requestFor(opRun, fencing, "reboot", "vm1"), "this action"},
		"an unknown target":       {usual, requestFor(opRun, fencing, "off", "vm2"), "fencing.targets lacks"},
		"two scripts to run":      {usual, request{Op: opRun, File: configFile, Scripts: []string{check.id(), agent.id()}}, "not understand"},
		"two scripts to register": {usual, request{Op: opRegister, File: configFile, Scripts: []string{check.id(), agent.id()}}, ""},
	} {
		d := newDirectRunner(t, check, notify, agent, fencing)
		test.arrange(d)
		if _, err := d.admit(nil, test.req, d.pipe); (err == nil) != (test.refusal == "") || err != nil && !strings.Contains(err.Error(), test.refusal) {
			t.Errorf("%s: got %v, want %q", name, err, test.refusal)
		}
	}
}

func TestRunnerRunsAScriptOnlyWhenAskedToAndReadsTheFileOnce(t *testing.T) {
	ran := filepath.Join(t.TempDir(), "ran")
	check := shell("checks[a]", "echo >"+ran)
	d := newDirectRunner(t, check)
	for vetted, op := range []string{opRegister, opVet, opRun} {
		got := d.answer(t.Context(), nil, requestFor(op, check), d.pipe)
		if got != (reply{}) || testkit.Exists(ran) != (op == opRun) || d.vetted != vetted || d.loads != 1 {
			t.Errorf("%s: %+v; ran: %t, vetted %d times, read %d times", op, got, testkit.Exists(ran), d.vetted, d.loads)
		}
	}
}

func TestRunnerAdmitsAScriptIfItCannotWriteItsStore(t *testing.T) {
	check := shell("checks[a]", "")
	d := newDirectRunner(t, check)
	d.catalog.store = filepath.Join(t.TempDir(), "missing", "store")
	if _, err := d.admit(nil, requestFor(opRegister, check), nil); err != nil || testkit.Exists(d.catalog.store) {
		t.Errorf("got %v; the store was written: %t", err, testkit.Exists(d.catalog.store))
	}
}

func TestRunnerRetiresOnlyWhenAnUpgradedDaemonRegisters(t *testing.T) {
	other := exec.Command("cat")
	input, err := other.StdinPipe()
	if err := errors.Join(err, other.Start()); err != nil {
		t.Fatal(err)
	}
	defer func(name string) { os.Args[0] = name; input.Close(); other.Wait() }(os.Args[0])
	upgraded, same := peer(other.Process.Pid), peer(os.Getpid())
	for _, test := range []struct {
		installed, op string
		client        peer
		retires       bool
	}{
		{other.Path, opRegister, upgraded, true},
		{other.Path, opVet, upgraded, false},
		{other.Path, opRegister, same, false},
		{same.path("/exe"), opRegister, same, false},
		{"/nonexistent", opRegister, upgraded, false},
	} {
		d, retired := newDirectRunner(t, Spec{}), false
		os.Args[0], d.client = test.installed, test.client
		for _, d.retire = range []func(){nil, func() { retired = true }} {
			if _, err := d.admit(nil, requestFor(test.op, Spec{}), nil); err != nil {
				t.Fatal(err)
			}
		}
		if retired != test.retires {
			t.Errorf("%+v: retired: %t", test, retired)
		}
	}
}

func TestAuthenticateRefusesAConnectionThatItCannotExamine(t *testing.T) {
	t.Chdir(t.TempDir())
	closed, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: "socket"})
	if err != nil || closed.Close() != nil {
		t.Fatal(err)
	}
	for _, conn := range []*net.UnixConn{closed, new(net.UnixConn)} {
		if p, err := authenticate(conn, "vipd.service"); err == nil {
			t.Errorf("the client is %d", p)
		}
	}
}

// A daemon and a runner of different releases must agree on the ID.
func TestScriptIDIsStable(t *testing.T) {
	s := Spec{Group: "db", Key: "hooks.master", Command: []string{"/bin/true", "-x"}, User: "www", Instance: "web"}
	if got := s.id(); got != "db/hooks.master@171f4503c04c9b678788a52d24e81bbd71379d08a92c27155c0b3e037932764b" {
		t.Errorf("got %s", got)
	}
}

func TestDispatcherNamesTheFileByItsAbsolutePath(t *testing.T) {
	t.Chdir("/")
	if got := NewDispatcher("etc/vipd/vipd.yaml").file; got != configFile {
		t.Errorf("got %q", got)
	}
	t.Chdir(t.TempDir())
	if err := os.Remove(os.Getenv("PWD")); err != nil {
		t.Fatal(err)
	}
	if got := NewDispatcher("vipd.yaml").file; got != "vipd.yaml" {
		t.Errorf("in a removed directory: %q", got)
	}
}
