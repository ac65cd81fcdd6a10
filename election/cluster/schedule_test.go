package cluster

import (
	"testing"
	"time"
)

func TestScheduledSwitchoverIsDueOrMissed(t *testing.T) {
	at := time.Date(2026, 12, 24, 2, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		at          time.Time
		late        time.Duration
		due, missed bool
	}{
		{at, -time.Second, false, false},
		{at, 0, true, false},
		{at, 9 * time.Minute, true, false},
		{at, time.Hour, true, true},
		{time.Time{}, 0, false, false},
	} {
		if due, missed := (Appointment{At: test.at}).Due(at.Add(test.late)); due != test.due || missed != test.missed {
			t.Errorf("%s late: due %v, missed %v", test.late, due, missed)
		}
	}
}

func TestScheduledSwitchoverReplacesTheEarlierOne(t *testing.T) {
	at := time.Date(2026, 12, 24, 2, 0, 0, 0, time.UTC)
	s := State{}.Apply(Command{Appoint: &Appointment{At: at, Node: "vm2"}}).Apply(Command{Appoint: &Appointment{At: at.Add(time.Hour)}})
	if s.Appointment.Node != "" || !s.Appointment.At.Equal(at.Add(time.Hour)) {
		t.Errorf("%+v", s.Appointment)
	}
	if s = s.Apply(Command{Appoint: &Appointment{}}); s.Appointment != (Appointment{}) {
		t.Errorf("%+v is left", s.Appointment)
	}
}
