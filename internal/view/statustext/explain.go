package statustext

import (
	"strings"
	"time"

	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/view/explain"
)

// Incident returns the output of `vipd explain`: the summary, the timeline,
// what would have shortened the downtime, and which evidence is missing. Times
// are in zone.
func Incident(i explain.Incident, zone *time.Location, style display.Style) string {
	story := i.Story(zone)
	var lines []string
	for _, sentence := range story.Headline {
		lines = append(lines, display.Wrap(display.Plain(sentence), style.LineWidth(), "")...)
	}
	section := func(title string, rows []string) {
		if len(rows) > 0 {
			lines = append(lines, "", style.Bold(title))
		}
		for _, row := range rows {
			for _, line := range display.Wrap(display.Plain(row), style.LineWidth()-2, "  ") {
				lines = append(lines, "  "+line)
			}
		}
	}
	if len(story.Noticed) > 0 {
		lines = append(lines, "", style.Bold("TIMELINE"))
		for _, row := range display.Table(story.Noticed) {
			lines = append(lines, display.Fit("  "+row, style.LineWidth()))
		}
	}
	section("HOW TO SHORTEN IT", story.Advice)
	section("UNKNOWN", story.Gaps)
	return strings.Join(lines, "\n")
}
