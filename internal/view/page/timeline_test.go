package page

import (
	"fmt"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/control"
)

func TestTheLastHoldersBarEndsAtTheLastContact(t *testing.T) {
	began := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	lanes, _ := timeline(control.Status{
		Time: began.Add(99 * time.Minute), History: []control.Change{{Time: began, To: "vm1"}},
		Availability: &control.Availability{Until: began.Add(90 * time.Minute)},
	})
	if len(lanes) != 1 || lanes[0].Bars[0].At != 0 || lanes[0].Bars[0].Length != 90 {
		t.Errorf("%+v", lanes)
	}
}

func TestTimelineDrawsNoHolderThroughDowntime(t *testing.T) {
	began, minutes := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), control.Millis(time.Minute)
	lanes, _ := timeline(control.Status{
		Time: began.Add(99 * time.Minute), History: []control.Change{{Time: began.Add(60 * time.Minute), To: "vm2"}, {Time: began, To: "vm1"}},
		Downtime: []control.Downtime{
			{Time: began.Add(90 * time.Minute), Lasted: 9 * minutes, Planned: 9 * minutes, Open: true},
			{Time: began.Add(50 * time.Minute), Lasted: 20 * minutes, Planned: 5 * minutes},
			{Time: began.Add(10 * time.Minute), Lasted: 10 * minutes},
		},
	})
	got := ""
	for _, l := range lanes {
		got += l.Name + ": "
		for _, b := range l.Bars {
			got += fmt.Sprintf("%.0f-%.0f%s ", b.At, b.At+b.Length, b.Mood)
		}
	}
	if want := "downtime: 10-20bad 50-55warn 55-70bad 90-100warn vm2: 70-90 vm1: 0-10 20-50 "; got != want {
		t.Errorf("got %s", got)
	}
}

func TestTimelineCoversTheTimeOfItsTotal(t *testing.T) {
	began := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	s := control.Status{
		Time: began.Add(99 * time.Minute), Holder: &control.Holder{Name: "vm1"}, Availability: &control.Availability{Since: began},
		Downtime: []control.Downtime{{Time: began.Add(10 * time.Minute), Lasted: control.Millis(time.Minute)}},
	}
	for i := range 2 * shownChanges {
		s.History = append(s.History, control.Change{Time: began.Add(time.Duration(95-5*i) * time.Minute), To: "vm1"})
	}
	if lanes, from := timeline(s); from != "00:00:00" || lanes[0].Name != "downtime" || lanes[0].Bars[0].At != 10 {
		t.Errorf("from %s: %+v", from, lanes)
	}
}
