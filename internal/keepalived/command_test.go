package keepalived

import (
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

func mustParse(t *testing.T, line string) commandLine {
	t.Helper()
	c, err := parseCommand(line)
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return c
}

func TestArgumentsAreSplitAsKeepalivedSplitsThem(t *testing.T) {
	for line, want := range map[string]string{
		`script "/bin/a -pab$cd http://h/s;csv $(id)"`: "/bin/a|-pab$cd|http://h/s;csv|$(id)",
		`script "/bin/a 'b c' d'e f'g ''"`:             "/bin/a|b c|de fg|",
		`script '/bin/a "b c"'`:                        "/bin/a|b c",
		`script /bin/a b c`:                            "/bin/a",
		`script "/bin/a \x41\102 b\\ c"`:               "/bin/a|AB|b c",
		`script "pidof a && pidof b"`:                  "/usr/bin/env|pidof|a|&&|pidof|b",
		`script "./check.sh a"`:                        "/check.sh|a",
		`script "</run/ready"`:                         `/bin/bash|-c|exec <"$1"|bash|/run/ready`,
	} {
		if got := strings.Join(mustParse(t, line).Argv(), "|"); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestBackslashesThatDependOnTheVersionAreNoticed(t *testing.T) {
	for line, want := range map[string]bool{`script "/bin/a \"b c\""`: true, `script "/bin/a \x41"`: false, `script "/bin/a 'b c'"`: false} {
		if got := mustParse(t, line).Ambiguous; got != want {
			t.Errorf("%s: Ambiguous = %t", line, got)
		}
	}
}

func TestWhatKeepalivedDoesNotRunIsAnError(t *testing.T) {
	for _, line := range []string{
		`script`, `script ""`, `notify "echo it's me"`, `script "exit 0"`, `script "A=1 /bin/a"`,
		`script "! pidof a"`, `script /bin/a\`,
	} {
		if c, err := parseCommand(line); err == nil {
			t.Errorf("%s: got %q", line, c.Words)
		}
	}
}

func TestBuiltin(t *testing.T) {
	for text, want := range map[string]builtinCheck{
		"killall -0 haproxy":                          {"process", "haproxy"},
		"/usr/bin/killall -0 haproxy >/dev/null 2>&1": {"process", "haproxy"},
		"pgrep -x nginx":                              {"process", "nginx"},
		"systemctl is-active -q sshd":                 {"unit", "sshd.service"},
		"systemctl is-active my.app":                  {"unit", "my.app.service"},
		"</dev/tcp/localhost/22":                      {"tcp", "127.0.0.1:22"},
		"pgrep nginx":                                 {},
		"pgrep -x ngin.":                              {},
		"pidof a b":                                   {},
		"/opt/own/pidof a":                            {},
	} {
		if got, _ := mustParse(t, `script "`+text+`"`).Builtin(); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}

func TestAShellNeverInterpretsTheArguments(t *testing.T) {
	printer := mustParse(t, "notify \"printf [%s] $HOME ';' $(id) `id` * 'a b' 1 2 3\"")
	const own = "[$HOME][;][$(id)][`id`][*][a b][1][2][3]"
	var b batch
	b.Add(mustParse(t, "notify /bin/false"))
	b.Add(printer)
	b.AddNotify(printer, "GROUP", "it's $0", 0)
	argv := append(b.Argv(), "INSTANCE", "vipd", "MASTER", "100")
	got, err := exec.Command(argv[0], argv[1:]...).Output()
	const notified = own + "[GROUP][it's $0][MASTER][0]"
	if err != nil || !slices.Contains([]string{own + notified, notified + own}, string(got)) {
		t.Errorf("batch: got %s, %v, want %s and %s", got, err, own, notified)
	}
	argv = printer.Negated()
	if got, err = exec.Command(argv[0], argv[1:]...).Output(); err == nil || string(got) != own {
		t.Errorf("negated: got %s, %v, want %s and a failure", got, err, own)
	}
}

func TestShellSyntaxIsFoundAtTheEdgeOfAWord(t *testing.T) {
	for line, want := range map[string]string{
		"ss -ltn| grep :80": "-ltn|", "ss -ltn |grep :80": "|grep", "ss -ltn|grep :80": "-ltn|grep", "test -e /a&& true": "/a&&", "pgrep nginx|apache2": "",
	} {
		if got := mustParse(t, `script "/usr/bin/`+line+`"`).ShellSyntax(); got != want {
			t.Errorf("%s: got %q", line, got)
		}
	}
}

// Reading the pipe blocks until the second command writes to it.
func TestBatchRunsACommandAfterOneThatHangs(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	var b batch
	b.Add(mustParse(t, `notify "/bin/cat `+pipe+`"`))
	b.Add(mustParse(t, `notify "/bin/sh -c 'echo second >`+pipe+`'"`))
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	argv := b.Argv()
	hook := exec.CommandContext(ctx, argv[0], argv[1:]...)
	hook.WaitDelay = time.Second
	if got, err := hook.Output(); err != nil || string(got) != "second\n" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestIfExistsRunsOneBranch(t *testing.T) {
	stop := []commandLine{mustParse(t, `notify "/bin/echo stop"`)}
	fault := []commandLine{mustParse(t, `notify "/bin/echo fault"`)}
	for _, c := range []struct {
		argv []string
		want string
	}{
		{ifExists("/", stop, fault), "stop\n"},
		{ifExists("/missing file", stop, fault), "fault\n"},
		{ifExists("/missing file", stop, nil), ""},
	} {
		if got, err := exec.Command(c.argv[0], c.argv[1:]...).Output(); err != nil || string(got) != c.want {
			t.Errorf("%q: got %q, %v", c.argv, got, err)
		}
	}
}
