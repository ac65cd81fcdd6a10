package main

import (
	"testing"

	"github.com/vipd/vipd/test/manual"
)

// The hosts boot only in `make verify STAGES=acceptance`, which is not part of the tests. Whoever changes a heading
// or a block that the steps follow must learn of it before.
func TestTheDocumentsHaveWhatTheStepsType(t *testing.T) {
	tests := []struct {
		file, heading string
		number        int
		typed         string // the first command with a prompt; "" in a block without prompts
	}{
		{"docs/tutorial.md", "1. Install", 2, ""},
		{"docs/tutorial.md", "2. Install the web server", 1, ""},
		{"docs/tutorial.md", "3. Open the ports", 1, ""},
		{"docs/tutorial.md", "4. Form the cluster", 1, "vipd init --vip 10.11.12.20 --service apache2"},
		{"docs/tutorial.md", "4. Form the cluster", 2, "grep -v '^#' /etc/vipd/vipd.yaml"},
		{"docs/tutorial.md", "5. See it work", 1, "curl http://10.11.12.20/"},
		{"docs/tutorial.md", "5. See it work", 2, "vipd status | head -7"},
		{"docs/tutorial.md", "7. Switch over", 1, "vipd transfer vm1"},
		{"docs/tutorial.md", "7. Switch over", 2, "vipd pause vm2"},
		{"docs/tutorial.md", "8. Reload the configuration", 1, "vipd reload"},
		{"docs/tutorial.md", "9. Monitor", 1, "curl --silent http://10.11.12.4:7610/metrics | grep '^vipd_holder{'"},
		{"README.md", "Form a cluster", 2, "vipd leader"},
		{"README.md", "Form a cluster", 3, "vipd init --pair available --vip 10.11.12.20 --service apache2"},
		{"README.md", "Use a notify script", 1, ""},
		{"docs/two-hosts.md", pairHeading, 1, "vipd init --pair available --vip 10.11.12.20 --service apache2"},
		{"docs/two-hosts.md", pairHeading, 2, "vipd status | grep -A1 '^a pair'"},
		{"docs/two-hosts.md", pairHeading, 3, "curl --silent --max-time 1 http://10.11.12.20/"},
	}
	for _, test := range tests {
		m, err := manual.Open("../../" + test.file)
		if err != nil {
			t.Fatal(err)
		}
		block, err := m.Block(test.heading, test.number)
		if err != nil {
			t.Error(err)
			continue
		}
		typed := ""
		if all := manual.Session(block); len(all) > 0 {
			typed = all[0].Command
		}
		if typed != test.typed {
			t.Errorf("%s, %s, block %d: %q is typed first, want %q", test.file, test.heading, test.number, typed, test.typed)
		}
	}
}
