package statustext

import (
	"strings"
	"time"

	"github.com/vipd/vipd/cmd/vipd/terminal"
	"github.com/vipd/vipd/control"
	"github.com/vipd/vipd/control/explain"
)

// Incident returns the output of `vipd explain`: the summary, the timeline,
// what would have shortened the downtime, and which evidence is missing. Times
// are in zone.
func Incident(i explain.Incident, zone *time.Location, style terminal.Style) string {
	story := i.Story(zone)
	var lines []string
	for _, sentence := range story.Headline {
		lines = append(lines, terminal.Wrap(control.Plain(sentence), style.LineWidth(), "")...)
	}
	section := func(title string, rows []string) {
		if len(rows) > 0 {
			lines = append(lines, "", style.Bold(title))
		}
		for _, row := range rows {
			for _, line := range terminal.Wrap(control.Plain(row), style.LineWidth()-2, "  ") {
				lines = append(lines, "  "+line)
			}
		}
	}
	if len(story.Noticed) > 0 {
		lines = append(lines, "", style.Bold("TIMELINE"))
		for _, row := range terminal.Table(story.Noticed) {
			lines = append(lines, terminal.Fit("  "+row, style.LineWidth()))
		}
	}
	section("HOW TO SHORTEN IT", story.Advice)
	section("UNKNOWN", story.Gaps)
	return strings.Join(lines, "\n")
}
