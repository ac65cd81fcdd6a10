package daemon

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/hint"
)

// shutdownFlushTimeout is how long the event script has to deliver the
// remaining events at shutdown.
const shutdownFlushTimeout = 2 * time.Second

// startEventHook runs the event script for each notable event, in order and in
// the background, until stop is called, even after ctx is done. If the script
// is slow, events queue in the recorder and the oldest may be dropped. present
// returns the fields of a call that do not depend on its event.
func startEventHook(ctx context.Context, recorder *events.Recorder, scripts *hooks.Runner, present func() hooks.Event, log *zap.Logger) (stop func()) {
	calling, abort := context.WithCancel(context.WithoutCancel(ctx))
	following, end := context.WithCancel(calling)
	last := recorder.Last()
	tell := func(e events.Event) {
		last = e.Number
		text, err := json.Marshal(e)
		if err == nil {
			call := present()
			call.Kind = e.Kind
			call.Reason = e.Message
			call.JSON = string(text)
			err = scripts.Tell(calling, call)
		}
		if err != nil {
			log.Warn("the event script has failed", zap.String("event", e.Kind), zap.String("error", hint.Text(err)))
		}
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for e := range recorder.Follow(following, last) {
			tell(e)
		}
		for _, e := range recorder.Notable(last) {
			if calling.Err() == nil {
				tell(e)
			}
		}
	})
	return func() {
		end()
		defer time.AfterFunc(shutdownFlushTimeout, abort).Stop()
		wg.Wait()
		abort()
	}
}
