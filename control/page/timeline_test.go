package page

import (
	"testing"
	"time"

	"github.com/vipd/vipd/control"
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
