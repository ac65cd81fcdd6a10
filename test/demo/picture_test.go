package main

import (
	"encoding/xml"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/lab"
)

func TestPictureShowsTheMeasuredAnswers(t *testing.T) {
	measured := lab.Timeline{Hosts: []string{"vm1", "vm2", "vm3"}, Interval: time.Millisecond}
	for i := range 1200 {
		tick := lab.Tick{Sent: time.Duration(i) * time.Millisecond}
		if i < 200 {
			tick.Answered = 1 << 0
		} else if i >= 600 {
			tick.Answered = 1 << 2
		}
		measured.Ticks = append(measured.Ticks, tick)
	}
	svg := drawCrash(outcome{from: "vm1", to: "vm3", timeline: measured})
	if err := xml.Unmarshal([]byte(svg), new(struct{})); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		`<rect class="bar" x="64.0" y="78" width="112.0"`,
		`<rect class="gap" x="176.0" y="72" width="224.0"`,
		`<rect class="bar" x="400.0" y="138" width="336.0"`,
		"vm1 crashes", "no answer for 400 ms", "vm3 takes over", "never answered at once",
	} {
		if !strings.Contains(svg, want) {
			t.Errorf("%q is missing from\n%s", want, svg)
		}
	}
}
