package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// asVipd in the environment makes this program vipd.
const asVipd = "VIPD_TEST_AS_VIPD"

// TestMain sets what the commands take from their environment.
func TestMain(m *testing.M) {
	if os.Getenv(asVipd) != "" {
		main()
	}
	time.Local = time.UTC
	_ = os.Unsetenv(tokenVariable)
	if len(os.TempDir()) > 20 { // sockets have short paths
		_ = os.Setenv("TMPDIR", "/tmp")
	}
	os.Exit(m.Run())
}

// Each file below testdata/sessions is a session on three hosts whose daemons run in the simulator; see
// [simulated.mask] for what is not shown as it is. A line such as "vm1# vipd leader" is typed. Below the line
// follow the output to stdout, the output to stderr (after "! "), and the exit code if it is not 0. "<FILE" at
// the end is standard input. "vm1# cut" cuts the members off from each other and from the witness,
// "vm1# group NAME ADDRESS HOLDER" adds a group, and "vm1# priority N", "vm1# notify COMMAND" and
// "vm1# socket PATH" edit the daemon's file.
func TestSessions(t *testing.T) {
	tier.CI(t)
	files, err := filepath.Glob("testdata/sessions/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no sessions: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			script, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			testkit.Golden(t, file, replay(t, string(script)))
		})
	}
}

// replay runs the commands of a script, and returns the script with the actual output.
func replay(t *testing.T, script string) string {
	t.Helper()
	w := newWorld(t)
	var out strings.Builder
	for line := range strings.Lines(script) {
		host, command, typed := strings.Cut(strings.TrimSpace(line), "# ")
		switch {
		case strings.HasPrefix(line, "#"), line == "\n" && !strings.HasSuffix(out.String(), "\n\n"):
			out.WriteString(line)
		case typed:
			out.WriteString(line + w.enter(t, host, command))
		}
	}
	return out.String()
}

// world is three hosts.
type world struct {
	dir     string
	cluster *simulated
}

func newWorld(t *testing.T) world {
	t.Helper()
	w := world{dir: t.TempDir(), cluster: newSimulated(t)}
	for i, name := range []string{"vm1", "vm2", "vm3", "down"} {
		text := fmt.Sprintf(`node: {name: %[1]s, address: 10.11.12.%[2]d}
vip: {interface: eth0, addresses: [42.159.241.126]}
data_dir: %[3]s/%[1]s.data
socket: %[3]s/%[1]s.sock
`, name, 4+i, w.dir)
		write(t, w.config(name), text)
		if name != "down" {
			w.cluster.listen(t, filepath.Join(w.dir, name+".sock"), name, "")
		}
	}
	write(t, w.config("broken"), "node: {nam: vm1}\n")
	write(t, w.config("drains"),
		"node: {address: 10.11.12.4}\nvip: {interface: eth9, addresses: [42.159.241.126]}\ndrain_time: 10m\nprobe: {listen: 10.11.12.4:7610}\n")
	return w
}

func (w world) config(host string) string { return filepath.Join(w.dir, host+".yaml") }

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// enter runs one command on a host, and returns the output as in a script.
func (w world) enter(t *testing.T, host, command string) string {
	t.Helper()
	switch words := strings.Fields(command); words[0] {
	case "cut":
		w.cluster.Cut()
		return ""
	case "group":
		if err := w.cluster.AddGroup(words[1], words[2], words[3]); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"vm1", "vm2", "vm3"} {
			w.cluster.listen(t, filepath.Join(w.dir, name+"+"+words[1]+".sock"), name, words[1])
		}
		return ""
	case "notify":
		w.cluster.Edit(host, func(file *config.Config) { file.Hooks.Notify = words[1:] })
		return ""
	case "socket":
		w.cluster.Edit(host, func(file *config.Config) { file.Socket = strings.Join(words[1:], "") })
		return ""
	case "priority":
		priority, err := strconv.Atoi(words[1])
		if err != nil {
			t.Fatal(err)
		}
		w.cluster.Edit(host, func(file *config.Config) { file.Node.Priority = priority })
		return ""
	}
	args, ok := strings.CutPrefix(command, "vipd")
	if !ok {
		t.Fatalf("unknown command %q", command)
	}
	args, input, _ := strings.Cut(strings.ReplaceAll(args, "$DIR", w.dir), " <")
	fields := strings.Fields(args)
	if !strings.Contains(args, "--socket") {
		fields = append([]string{"--config", w.config(host)}, fields...)
	}
	stdin, err := os.Open(cmp.Or(input, os.DevNull))
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	var stdout, stderr strings.Builder
	code := w.cluster.run(t, fields, stdin, &stdout, &stderr)
	text := stdout.String() + behind("! ", stderr.String())
	if code != 0 {
		text += fmt.Sprintf("exit %d\n", code)
	}
	return strings.ReplaceAll(text, w.dir, "$DIR")
}

// behind returns text with a prefix before each line.
func behind(prefix, text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		out.WriteString(prefix + line)
	}
	return out.String()
}

// Scripts may put -o json behind any command that has a result.
func TestEveryCommandWithAResultHasItAsJSON(t *testing.T) {
	silent := []string{"run", "runner", "successor", "close", "help", "completion", "token", "witness", "service", "serve", "bash", "zsh", "fish", "powershell"}
	var look func(*cobra.Command)
	look = func(c *cobra.Command) {
		for _, c := range c.Commands() {
			if c.Flags().Lookup("output") == nil && !slices.Contains(silent, c.Name()) {
				t.Errorf("%s has no -o json", c.CommandPath())
			}
			look(c)
		}
	}
	look(newRoot())
}
