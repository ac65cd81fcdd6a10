package main

import (
	"fmt"
	"strings"
	"time"
)

// This file draws the measured answers around a crash as an SVG: a row for each host, and time from left to right.

// The layout, in pixels.
const (
	pictureWidth = 760
	plotLeft     = 64
	plotRight    = pictureWidth - 24
	plotTop      = 72
	rowHeight    = 30
	barHeight    = 18
)

const (
	// pictured is how much time after the crash the picture shows.
	pictured = time.Second
	// axisStep is the time between two labels of the axis.
	axisStep = 200 * time.Millisecond
)

// pictureStyle has a background for each colour scheme, since a page's own scheme may differ from the browser's.
const pictureStyle = `<style>
text{fill:#1f2328}.page{fill:#fff}.note{fill:#59636e}.grid{stroke:#d1d9e0}.bar{fill:#1a7f37}
.gap{fill:#cf222e;fill-opacity:.12}.fault{stroke:#cf222e;stroke-width:2}.alarm{fill:#cf222e}
@media (prefers-color-scheme:dark){
text{fill:#f0f6fc}.page{fill:#0d1117}.note{fill:#9198a1}.grid{stroke:#3d444d}.bar{fill:#3fb950}
.gap{fill:#f85149;fill-opacity:.2}.fault{stroke:#f85149}.alarm{fill:#f85149}}
</style>`

// drawing is an SVG in progress.
type drawing struct {
	strings.Builder
	fault  time.Duration // the origin of the axis, on the prober's clock
	bottom int           // of the last row
}

// drawCrash returns the picture of an act. Its time counts from the old holder's last answer, because the command
// that causes the crash takes some milliseconds to have an effect.
func drawCrash(o outcome) string {
	crash := o.timeline.Last(o.from) + o.timeline.Interval
	t := o.timeline.Between(crash-lead, crash+pictured)
	d := &drawing{fault: crash, bottom: plotTop + len(t.Hosts)*rowHeight}
	d.add(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="13">`,
		pictureWidth, d.bottom+56)
	d.add("%s", pictureStyle)
	d.add(`<rect class="page" width="100%%" height="100%%" rx="6"/>`)
	d.add(`<text x="16" y="26" font-size="15" font-weight="bold">Which host answers for the VIP</text>`)
	d.drawAxis()
	for _, gap := range t.Outages(max(t.Longest(), 1)) {
		d.drawBox("gap", gap.From, gap.To, plotTop, d.bottom-plotTop)
		d.add(`<text x="%.1f" y="%d" text-anchor="middle">no answer for %d ms</text>`,
			d.x((gap.From+gap.To)/2), (plotTop+d.bottom)/2+4, gap.Length().Milliseconds())
	}
	for host, name := range t.Hosts {
		top := plotTop + host*rowHeight + (rowHeight-barHeight)/2
		d.add(`<text x="16" y="%d">%s</text>`, top+barHeight-4, name)
		for _, span := range t.Spans() {
			if span.Answered.Has(host) {
				d.drawBox("bar", span.From, span.To, top, barHeight)
			}
		}
	}
	d.add(`<path class="fault" d="M%.1f %dV%d"/>`, d.x(crash), plotTop-8, d.bottom)
	d.add(`<text class="alarm" x="%.1f" y="%d" text-anchor="middle">%s crashes</text>`, d.x(crash), plotTop-14, o.from)
	if first := t.First(o.to); first >= 0 {
		d.add(`<text x="%.1f" y="%d" text-anchor="middle">%s takes over</text>`, d.x(first), plotTop-14, o.to)
	}
	overlap := "Two hosts never answered at once."
	if o.two > 0 {
		overlap = fmt.Sprintf("Two hosts answered at once for %v.", o.two)
	}
	d.add(`<text class="note" x="16" y="%d" font-size="12">Measured in one run of the demo, which probes each host `+
		`every %d ms. %s</text>`, d.bottom+44, t.Interval.Milliseconds(), overlap)
	d.add("</svg>")
	return d.String()
}

func (d *drawing) add(format string, args ...any) { fmt.Fprintf(d, format+"\n", args...) }

// x returns the horizontal position of a time on the prober's clock.
func (d *drawing) x(at time.Duration) float64 {
	share := float64(at-d.fault+lead) / float64(lead+pictured)
	return plotLeft + share*(plotRight-plotLeft)
}

func (d *drawing) drawAxis() {
	for after := time.Duration(0); after <= pictured; after += axisStep {
		x := d.x(d.fault + after)
		d.add(`<path class="grid" d="M%.1f %dV%d"/>`, x, d.bottom, d.bottom+5)
		d.add(`<text class="note" x="%.1f" y="%d" text-anchor="middle">%.1f s</text>`, x, d.bottom+19, after.Seconds())
	}
	d.add(`<path class="grid" d="M%d %dH%d"/>`, plotLeft, d.bottom, plotRight)
}

func (d *drawing) drawBox(class string, from, to time.Duration, top, height int) {
	d.add(`<rect class="%s" x="%.1f" y="%d" width="%.1f" height="%d"/>`, class, d.x(from), top, d.x(to)-d.x(from), height)
}
