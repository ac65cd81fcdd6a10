//go:build integration

package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// Every secret in this test contains the marker.
const marker = "m4rker"

func TestNoOutputHasASecret(t *testing.T) {
	tier.CI(t)
	t.Run("script", func(t *testing.T) {
		noOutputHasASecret(t, "{script: [SCRIPT, --password, SECRET-cloud]}", "cloud.script claim: exit status 1")
	})
	t.Run("AWS", func(t *testing.T) {
		noOutputHasASecret(t, `{aws: {network_interface: eni-1, region: eu-central-1, endpoint: "http://ECHO"}}`, "EC2 refuses: AuthFailure")
	})
}

func noOutputHasASecret(t *testing.T, cloud, failure string) {
	ownNetwork(t)
	echo := echoRequests(t)
	config := configured(t, "10.11.12.4",
		strings.NewReplacer("SECRET", marker, "ECHO", echo, "SCRIPT", testkit.Script(t, "#!/bin/sh\necho \"$@\"\nexit 1\n")).Replace(`
node: {name: vm1, address: 10.11.12.4}
vip: {interface: lo, addresses: [42.159.241.126]}
admin: {listen: "10.11.12.4:7610"}
drill: {probe: "http://42.159.241.126/?key=SECRET-drill"}
hooks: {notify: [/bin/true, --token, SECRET-notify], event: [/bin/false, SECRET-event]} # SECRET-comment
services: [{ocf: "test:absent", params: {password: SECRET-ocf, other: SECRET-param}}]
checks:
  - {name: refused, fall: 1, http: {url: "http://127.0.0.1:9/?user=a&key=SECRET-refused"}}
  - {name: echoed, fall: 1, http: {url: "http://ECHO/?key=SECRET-echoed&b", body: absent}}
  - {name: script, fall: 1, script: [SCRIPT, --password, SECRET-script]}
cloud: `+cloud+"\n"))
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"} {
		t.Setenv(name, marker+"-aws")
	}
	// The stored history has the query of a check that is gone by now.
	data := filepath.Join(filepath.Dir(config), "data")
	if err := os.Mkdir(data, 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(data, "events.jsonl"), `{"number":1,"time":"2026-01-01T00:00:00Z","kind":"holder_changed","level":"info","message":"holder changed",`+
		`"details":{"reason":"stored: GET http://h/?a\u0026key=`+marker+`-stored: refused"}}`+"\n")
	d := start(t, config, nil)
	d.answers("init")
	d.says("holds", "connection refused", "does not contain", "--password …", failure)

	outputs := map[string]string{}
	for _, command := range []string{
		"status", "status -o json", "status --check", "history", "history -o json", "explain", "explain -o json", "events",
		"events -o json", "simulate -o json",
	} {
		got := vipd(t, append(strings.Fields(command), "--config", config)...)
		outputs[command] = got.Stdout + got.Stderr
	}
	for _, page := range []string{"/ui", "/metrics"} {
		outputs[page] = fetch(t, "10.11.12.4:7610", page)
	}
	report := func(name string) {
		file := filepath.Join(t.TempDir(), "report.tar.gz")
		d.answers("report", file)
		for _, p := range unpack(t, file) {
			outputs[name+" "+p.name] = p.text
		}
	}
	report("report")
	write(t, config, testkit.Read(t, config)+"misspelled: "+marker+"-invalid\n")
	report("report with an invalid file")
	outputs["log"] = strings.ReplaceAll(d.log.String(), marker+"-script", "") // the log has what scripts print

	if !strings.Contains(outputs["events"], "stored: GET") || !strings.Contains(outputs["/ui"], "connection refused") {
		t.Errorf("the reasons are missing:\n%s\n%s", outputs["events"], outputs["/ui"])
	}
	for name, text := range outputs {
		if at := strings.Index(text, marker); at >= 0 {
			t.Errorf("%s has a secret: %.100s", name, text[max(0, at-60):])
		}
	}
}

// The agent prints its input, as the standard ones do with a name that they do not know.
const echoingAgent = `#!/bin/sh
input=$(cat)
[ "$input" != action=metadata ] || exec echo '<resource-agent><parameters><parameter name="plug"/><parameter name="password"/>
<parameter name="snmp"/><parameter name="kg"/></parameters></resource-agent>'
echo "$input" "$@"; env; echo refused: $input $(echo "$input" | cut -d= -f2-)
exit 1
`

func TestNoOutputHasASecretOfAFenceAgent(t *testing.T) {
	tier.CI(t)
	ownNetwork(t)
	key := filepath.Join(t.TempDir(), "fence.key")
	if err := os.WriteFile(key, []byte("password="+marker+"-file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	config := configured(t, "10.11.12.4", strings.NewReplacer("SECRET", marker, "KEY", key, "AGENT", testkit.Script(t, echoingAgent)).Replace(`
node: {name: vm1, address: 10.11.12.4}
vip: {interface: lo, addresses: [42.159.241.126]}
fencing: {agent: AGENT, params: {snmp: SECRET-first}, params_file: KEY, targets: {vm1: {plug: 1}, vm2: {plug: 2, kg: SECRET-target}}}
`))
	d := start(t, config, nil)
	d.answers("init")
	d.says("holds")
	outputs := map[string]string{}
	run := func(when string, commands ...string) {
		for _, command := range commands { // in a process of its own, as other goroutines are outside the test's namespace
			cmd := exec.CommandContext(t.Context(), os.Args[0], append(strings.Fields(command), "--config", config)...)
			cmd.Env = d.cmd.Env
			got, _ := cmd.CombinedOutput()
			outputs[when+command] = string(got)
		}
	}
	write(t, config, strings.Replace(testkit.Read(t, config), "-first", "-second", 1))
	run("", "check", "check -o json", "reload --dry-run", "reload -o json", "doctor", "status -o json", "events -o json")
	file := filepath.Join(t.TempDir(), "report.tar.gz")
	d.answers("report", file)
	for _, p := range unpack(t, file) {
		outputs["report "+p.name] = p.text
	}
	write(t, config, strings.Replace(testkit.Read(t, config), "snmp:", "snmpp:", 1))
	run("misspelled: ", "check", "reload", "status -o json", "events -o json")
	outputs["log"] = d.log.String()
	for name, want := range map[string]string{"doctor": "refused: snmp=…", "reload --dry-run": "fencing.params", "misspelled: reload": "did you mean snmp?"} {
		if !strings.Contains(outputs[name], want) {
			t.Errorf("%s lacks %q:\n%s", name, want, outputs[name])
		}
	}
	for name, text := range outputs {
		if at := strings.Index(text, marker); at >= 0 {
			t.Errorf("%s has a secret: %.100s", name, text[max(0, at-60):])
		}
	}
}

func TestTheStartOfTheDaemonIsAnEvent(t *testing.T) {
	d := start(t, theHost(t), nil)
	testkit.Eventually(t, "the event started", func() bool { return strings.Contains(d.answers("events", "-o", "json"), `"kind":"started"`) })
}

func TestSIGHUPReloadsAndADryRunTriesNewChecks(t *testing.T) {
	tier.CI(t)
	d := start(t, theHost(t), nil)
	d.answers("init")
	write(t, d.config, testkit.Read(t, d.config)+"checks: [{name: web, tcp: \"42.159.241.126:9\", weight: -10, fall: 1}]\n")
	// In a process of its own: other goroutines of this one are outside the test's network namespace.
	dryRun := exec.CommandContext(t.Context(), os.Args[0], "reload", "--dry-run", "--config", d.config)
	dryRun.Env = d.cmd.Env
	if got, err := dryRun.CombinedOutput(); err != nil || !strings.Contains(string(got), "check web fails on this host now") {
		t.Errorf("the dry run says: %v\n%s", err, got)
	}
	d.signal(syscall.SIGHUP)
	d.says("check web connects to the VIP", "check web fails on the holder vm1")
}

// echoRequests serves the URL of each request as its body, and returns the server's address. It refuses a POST
// as EC2 does, quoting the header.
func echoRequests(t *testing.T) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, "<Response><Errors><Error><Code>AuthFailure</Code><Message>%v</Message></Error></Errors></Response>", r.Header)
			return
		}
		_, _ = io.WriteString(w, r.RequestURI)
	})}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Shutdown(context.Background()) })
	return l.Addr().String()
}

// fetch requests a page on the calling thread, which is in the test's network namespace.
func fetch(t *testing.T, address, page string) string {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "GET %s HTTP/1.0\r\nHost: %s\r\n\r\n", page, address)
	answer, err := io.ReadAll(conn)
	if err != nil {
		t.Fatal(err)
	}
	return string(answer)
}
