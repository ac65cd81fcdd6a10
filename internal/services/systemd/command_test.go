package systemd

import "testing"

func TestLastRunBlamesOnlyAStopCommand(t *testing.T) {
	const killed = 2
	var (
		unrun   = []command{{Path: "x"}}
		passed  = []command{{Path: "x", Began: 10, Ended: 11, Code: exited}}
		failed  = []command{{Path: "x", Began: 10, Ended: 11, Code: exited, Status: 32}}
		ignored = []command{{Path: "x", Began: 10, Ended: 11, Code: exited, Status: 32, Ignored: true}}
	)
	for name, test := range map[string]struct {
		run  lastRun
		want string
	}{
		"an exit code": {lastRun{wasActive: true, stop: failed}, "its ExecStop=x exited with 32"},
		"a signal": {
			lastRun{wasActive: true, stop: []command{{Path: "x", Began: 10, Ended: 11, Code: killed, Status: 9}}},
			"its ExecStop=x was ended by signal 9",
		},
		"a command that hangs":  {lastRun{wasActive: true, stop: []command{{Path: "x", Began: 10}}}, "its ExecStop=x timed out"},
		"a late success":        {lastRun{wasActive: true, stop: passed, timeout: 1}, "its ExecStop=x timed out"},
		"a prefix":              {lastRun{wasActive: true, stop: ignored}, ""},
		"a needed SIGKILL":      {lastRun{wasActive: true, stop: passed, result: "timeout", timeout: 2}, ""},
		"an earlier end":        {lastRun{wasActive: true, stop: failed, mainEnded: 9}, ""},
		"an end by the command": {lastRun{wasActive: true, stop: failed, mainEnded: 11}, "its ExecStop=x exited with 32"},
		"a failed start":        {lastRun{start: failed, stopPost: failed}, ""},
		"half a start":          {lastRun{start: passed, stopPost: failed}, "its ExecStopPost=x exited with 32"},
		"a reload":              {lastRun{wasActive: true, stop: unrun, result: "exit-code"}, "one of its stop commands has failed (exit-code)"},
		"a reload and a crash":  {lastRun{wasActive: true, stop: unrun, result: "signal", mainFailed: true}, ""},
		"a reload and no start": {lastRun{start: unrun, stop: unrun, result: "exit-code"}, ""},
		"a start limit":         {lastRun{wasActive: true, stop: unrun, result: "start-limit-hit"}, ""},
		"no stop command":       {lastRun{wasActive: true, result: "timeout"}, ""},
	} {
		test.run.stopKey = "ExecStop"
		if got := test.run.failedStop(); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}
