package doctor

import (
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/test/testkit"
)

// The texts of other hosts may not reach the terminal as commands. A remedy stays in one line.
func TestTheReportForPeople(t *testing.T) {
	const ms = control.Millis(time.Millisecond)
	sick := Report{
		Findings: []Finding{{
			Check: "ports", What: "vm2\x1b[2J does not accept connections on 10.11.12.5:7600: i/o timeout, and this text is longer than a line",
			Why:    "the two hosts can't vote for each other, and the cluster bears one failure less than it should",
			Remedy: "nft insert rule inet filter input tcp dport 7600 accept, and the same in /etc/nftables.conf, or the next boot closes the port again",
		}},
		Unknown: []Unknown{{"large packets", "vm2 answers no ping"}},
		Well:    []string{"disk", "clock"},
	}
	watched := &Watched{
		Time: 600_000 * ms, Late: 4 * ms, Stolen: 0.25, Detect: 500 * ms,
		Ways:   []Way{{"vm2\n", 60000, 59990, ms / 2, 130 * ms}},
		Trials: []Trial{{100 * ms, 12}, {200 * ms, 1}, {500 * ms, 0}},
	}
	text := Report{Well: []string{"disk"}}.Text(display.Style{}) + "\n\n" + sick.Text(display.Style{}) + "\n\n" + watched.Text() + "\n"
	testkit.Printable(t, text)
	testkit.Golden(t, "testdata/report.txt", text)
}
