package health

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/testkit"
)

// wants runs a probe once and compares the reason of the failure; empty if the probe must succeed.
func wants(t *testing.T, p Probe, want string) {
	t.Helper()
	r := runner{check: Check{Probe: p, Timeout: time.Minute}, try: try}
	_, err := r.run(t.Context())
	if got := reason(err); got != want {
		t.Errorf("%s:\ngot  %q\nwant %q", p, got, want)
	}
}

// late runs a probe that is never answered.
func late(t *testing.T, p Probe, want string) {
	t.Helper()
	r := runner{check: Check{Probe: p, Timeout: 100 * time.Millisecond}, try: try}
	if _, err := r.run(t.Context()); !strings.HasPrefix(reason(err), want) {
		t.Errorf("%s:\ngot  %q\nwant %q …", p, reason(err), want)
	}
}

func TestTCPIsAPortThatAccepts(t *testing.T) {
	for _, ip := range []string{"127.0.0.1", "[::1]"} {
		listener, err := net.Listen("tcp", ip+":0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		wants(t, TCP{netip.MustParseAddrPort(listener.Addr().String())}, "")
	}
	refused := netip.MustParseAddrPort(deaf(t))
	wants(t, TCP{refused}, "connect to "+refused.String()+": connection refused")
}

func TestAFileIsThereOrNot(t *testing.T) {
	folder := t.TempDir()
	file, link, none := filepath.Join(folder, "ready"), filepath.Join(folder, "link"), filepath.Join(folder, "none")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(none, link); err != nil {
		t.Fatal(err)
	}
	tests := map[string]struct {
		probe File
		want  string
	}{
		"there":                        {File{Path: file}, ""},
		"a folder":                     {File{Path: folder}, ""},
		"missing":                      {File{Path: none}, none + " does not exist"},
		"a link to nothing":            {File{Path: link}, link + " does not exist"},
		"absent":                       {File{Path: none, Absent: true}, ""},
		"there, and should not be":     {File{Path: file, Absent: true}, file + " exists"},
		"below a file":                 {File{Path: file + "/x"}, "stat " + file + "/x: not a directory"},
		"below a file, and absent too": {File{Path: file + "/x", Absent: true}, "stat " + file + "/x: not a directory"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) { wants(t, test.probe, test.want) })
	}
}

func TestALinkHasACarrier(t *testing.T) {
	wants(t, Link{"nolinkhere"}, "link nolinkhere does not exist")
	tests := map[string]struct{ operstate, carrier, want string }{
		"up":                     {"up\n", "1\n", ""},
		"no word of the driver":  {"unknown\n", "1\n", ""},
		"dormant":                {"dormant\n", "1\n", ""},
		"cable out":              {"down\n", "0\n", "link eth0 has no carrier, its state is down"},
		"set down":               {"down\n", "", "link eth0 has no carrier, its state is down"},
		"the link below is down": {"lowerlayerdown\n", "0\n", "link eth0 has no carrier, its state is lowerlayerdown"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			links := t.TempDir()
			if err := os.Mkdir(filepath.Join(links, "eth0"), 0o700); err != nil {
				t.Fatal(err)
			}
			for file, text := range map[string]string{"operstate": test.operstate, "carrier": test.carrier} {
				if text == "" {
					continue // without the file, reading fails as in sysfs
				}
				if err := os.WriteFile(filepath.Join(links, "eth0", file), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if got := reason((Link{"eth0"}).carrier(links)); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

// Every host has the loopback link. Its state is "unknown", or "down" if the link is set down.
func TestALinkIsReadAsTheKernelShowsIt(t *testing.T) {
	lo, err := net.InterfaceByName("lo")
	if err != nil {
		t.Fatal(err)
	}
	want := ""
	if lo.Flags&net.FlagUp == 0 {
		want = "link lo has no carrier, its state is down"
	}
	wants(t, Link{"lo"}, want)
}

func TestAProgramRunsUnderItsNameOrThatOfItsFile(t *testing.T) {
	short := "vipd-t-" + strconv.Itoa(os.Getpid()) // another user may run this test on this machine
	long := short + "-longer-than-15-bytes"
	wants(t, Process{short}, "no process called "+short+" runs")
	sleeps(t, short)
	sleeps(t, long)
	wants(t, Process{short}, "")
	wants(t, Process{long}, "")
	wants(t, Process{long[:15]}, "") // the name of the process, as for pgrep -x
	wants(t, Process{long[:16]}, "no process called "+long[:16]+" runs")
}

func TestAProgramWhoseFileWasReplacedRuns(t *testing.T) {
	long := fmt.Sprintf("vipd-t-%d-replaced", os.Getpid())
	program := sleeps(t, long)
	if err := os.Remove(program.Path); err != nil {
		t.Fatal(err)
	}
	wants(t, Process{long}, "")
}

func TestAZombieDoesNotRun(t *testing.T) {
	name := "vipd-z-" + strconv.Itoa(os.Getpid())
	program := sleeps(t, name)
	pid := filepath.Join(t.TempDir(), "pid")
	if err := os.WriteFile(pid, []byte(strconv.Itoa(program.Process.Pid)), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := program.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "it is a zombie", func() bool { return !testkit.Running(t, pid) })
	wants(t, Process{name}, "no process called "+name+" runs")
	wants(t, PIDFile{pid}, "process "+strconv.Itoa(program.Process.Pid)+" of "+pid+" does not run")
}

func TestAPIDFileNamesAProcess(t *testing.T) {
	own := strconv.Itoa(os.Getpid())
	tests := map[string]struct{ text, want string }{
		"own":             {own + "\n", ""},
		"as postgres has": {own + "\n/var/lib/postgresql\n" + strings.Repeat("x", 1000), ""},
		"no id":           {"\n", "FILE: holds no process id"},
		"another text":    {"httpd", `FILE: "httpd" is not a process id`},
		"zero":            {"0", `FILE: "0" is not a process id`},
		"a group":         {"-1", `FILE: "-1" is not a process id`},
		"no process":      {"2147483647", "process 2147483647 of FILE does not run"}, // PID_MAX_LIMIT is 2^22
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "x.pid")
			if err := os.WriteFile(file, []byte(test.text), 0o600); err != nil {
				t.Fatal(err)
			}
			wants(t, PIDFile{file}, strings.ReplaceAll(test.want, "FILE", file))
		})
	}
	wants(t, PIDFile{"/nonexistent/x.pid"}, "open /nonexistent/x.pid: no such file or directory")
}

// sleeps runs a copy of this test binary under the given name until the test ends. TestMain makes
// the copy do nothing.
func sleeps(t *testing.T, name string) *exec.Cmd {
	t.Helper()
	program, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, program, 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(file)
	cmd.Env = []string{"HEALTH_TEST_SLEEP=1"}
	if _, err := cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return cmd
}

func FuzzParseStat(f *testing.F) {
	f.Add([]byte("4711 (httpd) S 1 4711"))
	f.Add([]byte("4711 (a) Z (b) R) Z 1"))
	f.Add([]byte("4711 () "))
	f.Fuzz(func(t *testing.T, stat []byte) {
		name, running := parseStat(stat)
		if running && !strings.Contains(string(stat), " ("+name+") ") {
			t.Errorf("%q is not the name in %q", name, stat)
		}
	})
}

func FuzzParsePID(f *testing.F) {
	f.Add([]byte("4711\n"))
	f.Add([]byte(" -1 x"))
	f.Fuzz(func(t *testing.T, text []byte) {
		pid, err := parsePID(text)
		if err == nil && pid < 1 {
			t.Errorf("%q is process %d", text, pid)
		}
	})
}
