package main

import (
	"fmt"
	"html"
	"math"
	"strings"
)

// The chart's layout, in pixels.
const (
	chartWidth, chartLeft, chartRight = 860, 250, 830
	chartTop, rowHeight               = 44, 48
)

// chart draws each measured failover as a dot, in one row for each system, on a logarithmic axis.
func chart(r *results) []byte {
	names, low, high := crashedSystems(), 300.0, 4000.0
	for _, name := range names {
		for _, v := range r.of(name, crashed, outage) {
			low, high = min(low, max(1, v)), max(high, v)
		}
	}
	x := func(v float64) float64 {
		return chartLeft + (chartRight-chartLeft)*math.Log(max(v, low)/low)/math.Log(high/low)
	}
	bottom := chartTop + rowHeight*len(names)
	var svg []byte
	draw := func(element string) { svg = append(append(svg, element...), '\n') }
	draw(fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="13">`, chartWidth, bottom+44))
	draw(`<rect width="100%" height="100%" fill="white"/>`)
	draw(`<text x="12" y="24" font-weight="bold">Outage after the holder crashes: one dot for each run, a bar at the median</text>`)
	for _, tick := range []float64{10, 30, 100, 300, 400, 500, 650, 1000, 1500, 2000, 3000, 4000, 10000} {
		if tick >= low && tick <= high {
			draw(fmt.Sprintf(`<path d="M%.1f %dV%d" stroke="#ddd"/><text x="%.1[1]f" y="%[4]d" text-anchor="middle">%.0[5]f</text>`,
				x(tick), chartTop, bottom, bottom+16, tick))
		}
	}
	draw(fmt.Sprintf(`<text x="%d" y="%d" text-anchor="middle">milliseconds, logarithmic</text>`, (chartLeft+chartRight)/2, bottom+36))
	for i, name := range names {
		s, top, colour := r.of(name, crashed, outage), chartTop+i*rowHeight, "#1f6fb5"
		if !strings.HasPrefix(name, plain) {
			colour = "#c9600a"
		}
		draw(fmt.Sprintf(`<text x="12" y="%d">%s</text><text x="12" y="%d" fill="#555" font-size="11">n = %d, median %s, max %s</text>`,
			top+20, html.EscapeString(name), top+36, len(s), whole(s.median()), whole(s.max())))
		if len(s) == 0 {
			continue
		}
		var dots []byte
		for run, v := range s { // the runs go from top to bottom
			dots = fmt.Appendf(dots, `<circle cx="%.1f" cy="%d" r="2.5"/>`, x(v), top+8+(rowHeight-16)*run/len(s))
		}
		draw(fmt.Sprintf(`<g fill="%s" fill-opacity="0.5">%s</g><path d="M%.1f %dv%d" stroke="black" stroke-width="2"/>`,
			colour, dots, x(s.median()), top+4, rowHeight-8))
	}
	draw(`</svg>`)
	return svg
}
