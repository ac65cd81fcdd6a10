package election

import (
	"context"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

func TestAMemberTellsWhatItHasNoticed(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, defaultDetect)
		log := zap.New(hosts[1].node.handlers.Load().Events.Beside(zapcore.NewNopCore()))
		log.Info("too early")
		time.Sleep(time.Minute)
		from := time.Now()
		long := strings.Repeat("x", eventBytes/4)
		for range 10 { // they don't fit into one answer
			log.Info("hook output", zap.String("line", long))
		}
		for range 1000 {
			log.Info("small")
		}
		log.Info("too large", zap.String("line", strings.Repeat("<", 16<<10-20)))
		to := time.Now()
		time.Sleep(time.Minute)
		log.Info("too late")
		for _, querier := range hosts[:2] {
			account, err := querier.node.EventsOf(t.Context(), string(hosts[1].node.group.Self), from, to)
			if err != nil {
				t.Fatal(err)
			}
			if n := len(account.Events); n != 1011 || account.Events[9].Detail("line") != long || !account.Events[9].Time.Equal(to) {
				t.Errorf("%d events came", n)
			}
			if account.Ahead != 0 || account.Within != 0 || !account.Complete.Before(from) {
				t.Errorf("the clock is ahead by %v ± %v, and the events are complete since %v", account.Ahead, account.Within, account.Complete)
			}
		}
		hosts[1].net.isolate(hosts[1].cfg.Address.String(), true)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := hosts[0].node.EventsOf(ctx, string(hosts[1].node.group.Self), from, to); err == nil {
			t.Error("a host that can't be reached has answered")
		}
		hosts[1].net.isolate(hosts[1].cfg.Address.String(), false)
		haltAll(t, hosts)
	})
}
