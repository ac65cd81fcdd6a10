package readiness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/hostreport"
)

func TestMonitorReportsOnlyALastingFailureOfALink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failures atomic.Int32
		s := newScene().Status
		m := NewMonitor(Config{
			Changed: func() {},
			Status:  func() cluster.Status { return s }, Ask: func(context.Context) cluster.Status { return s },
			Parts: func() map[string]hostreport.Part { return nil },
			Exchange: func(_ context.Context, id string, _ hostreport.Message) (hostreport.Message, error) {
				if id == "vm2" && failures.Add(-1) >= 0 {
					return hostreport.Message{}, errors.New("i/o timeout")
				}
				return hostreport.Message{}, nil
			},
		})
		go func() { _ = m.Run(t.Context()) }()
		for count, want := range map[int32]bool{confirmations - 1: false, confirmations: true} {
			failures.Store(count)
			blocked := false
			for range 60 {
				time.Sleep(time.Second / 2)
				blocked = blocked || m.Knowledge("vm1").Reports["vm1"].Links["vm2"].Failure != ""
			}
			k := m.Knowledge("vm1")
			if link, tested := k.Reports["vm1"].Links["vm2"]; blocked != want || !tested || link.Failure != "" {
				t.Errorf("after %d failures: was blocked: %t; now %+v", count, blocked, k)
			}
		}
	})
}

func TestMonitorDoesNotPauseBetweenAttemptsThatTimeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene().Status
		m := NewMonitor(Config{
			Changed: func() {},
			Status:  func() cluster.Status { return s }, Ask: func(context.Context) cluster.Status { return s },
			Parts: func() map[string]hostreport.Part { return nil },
			Exchange: func(ctx context.Context, _ string, _ hostreport.Message) (hostreport.Message, error) {
				<-ctx.Done()
				return hostreport.Message{}, ctx.Err()
			},
		})
		go func() { _ = m.Run(t.Context()) }()
		time.Sleep(confirmations*hostreport.Timeout + time.Millisecond)
		if k := m.Knowledge("vm1"); k.Reports["vm1"].Links["vm2"].Failure == "" {
			t.Errorf("a port that drops all packets is not reported: %+v", k)
		}
	})
}

func TestMonitorReportsTheTimeOfASlowTestWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		timer := new(hostreport.WriteTimer)
		err := timer.Measure(func() error {
			time.Sleep(time.Second)
			return nil
		})
		m := NewMonitor(Config{Probes: []hostreport.Probe{{Timer: timer}}, Parts: func() map[string]hostreport.Part { return nil }})
		if got := m.message().Own.WriteTime; err != nil || got < time.Second {
			t.Errorf("the report says %s: %v", got, err)
		}
	})
}

func TestMonitorKeepsAMessageWithManyGroupsWithinTheLimit(t *testing.T) {
	parts := make(map[string]hostreport.Part)
	for i := range 200 {
		parts[fmt.Sprint("group", i)] = hostreport.Part{Segments: []hostreport.Segment{{VIP: "192.0.2.100", Interface: "eth0", Shared: hostreport.Yes}}}
	}
	m := NewMonitor(Config{Parts: func() map[string]hostreport.Part { return parts }})
	for i := range 6 {
		answer := m.Answer(fmt.Sprint("vm", i), hostreport.Message{Own: hostreport.Report{Groups: parts}})
		if encoded, err := json.Marshal(answer); err != nil || len(encoded) > 64<<10 || len(answer.Heard) == 0 {
			t.Fatalf("%d bytes with %d other reports: %v", len(encoded), len(answer.Heard), err)
		}
	}
}
