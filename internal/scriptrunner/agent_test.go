package scriptrunner

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/program"
)

func TestRunnerGivesAnAgentOnlyTheParametersInTheFile(t *testing.T) {
	agent := shell("services[data]", `echo $HOME $1 "$OCF_RESKEY_dir" $OCF_RESKEY_CRM_meta_timeout`)
	agent.Agent = []string{"OCF_RESKEY_dir=$HOME"}
	f := newFixture(t, agent)
	expect := func(s Spec, action, variable, want string) {
		t.Helper()
		output := make(chan string, 1)
		err := Route{s, f.Dispatcher}.RunAgent(t.Context(), Job{
			Command: program.Command{Argv: slices.Concat(s.Command, []string{action}), Env: []string{variable}},
			Read:    func(r io.Reader) { text, _ := io.ReadAll(r); output <- strings.TrimSpace(string(text)) },
		})
		if got := <-output; got != want || (err == nil) != (want != "") {
			t.Errorf("%s with %s: got %q, %v; want %q", action, variable, got, err, want)
		}
	}
	const timeout = "OCF_RESKEY_CRM_meta_timeout=5"
	other := agent
	other.Agent = []string{"OCF_RESKEY_dir=/"}
	expect(agent, "start", timeout, "/runner start $HOME 5")
	expect(other, "start", timeout, "")
	expect(agent, "start", "OCF_RESKEY_dir=/", "")
	expect(agent, "monitor", "OCF_CHECK_LEVEL=20", "/runner monitor $HOME")
	expect(agent, "monitor", "OCF_CHECK_LEVEL=30", "")
	expect(agent, "promote", timeout, "")

	f.change(func() { f.daemon++ })
	expect(agent, "start", timeout, "/runner start $HOME 5")
	f.change(func() { f.daemon, f.inFile = f.daemon+1, []Spec{other} })
	expect(agent, "stop", timeout, "/runner stop $HOME 5")
	expect(agent, "start", timeout, "")

	f.stop()
	_ = f.listener.Close()
	expect(other, "stop", timeout, "") // and not in the sandbox
}
