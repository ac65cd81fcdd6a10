package command

import (
	"os/exec"
	"strings"
	"testing"
)

func mustParse(t *testing.T, line string) Command {
	t.Helper()
	c, err := Parse(line)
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
		if c, err := Parse(line); err == nil {
			t.Errorf("%s: got %q", line, c.Words)
		}
	}
}

func TestBuiltin(t *testing.T) {
	for text, want := range map[string]Builtin{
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
	var b Batch
	b.Add(mustParse(t, "notify /bin/false"))
	b.Add(printer)
	b.AddNotify(printer, "GROUP", "it's $0", 0)
	argv := append(b.Argv(), "INSTANCE", "vipd", "MASTER", "100")
	got, err := exec.Command(argv[0], argv[1:]...).Output()
	if want := own + own + "[GROUP][it's $0][MASTER][0]"; err != nil || string(got) != want {
		t.Errorf("batch: got %s, %v, want %s", got, err, want)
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
