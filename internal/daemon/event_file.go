package daemon

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/renameio/v2"
	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/events"
	"github.com/vipd/vipd/internal/wait"
)

// This file keeps a group's events across restarts, and passes them to the event hook.

// eventFile is the file in data_dir that holds the daemon's events up to the
// last incident, or up to shutdown if it handed over then.
const eventFile = "events.jsonl"

const (
	persistDelay      = 10 * time.Second // delay between an incident and the write, so that the failover is over
	finalWriteTimeout = 5 * time.Second  // how long a shutdown or a restart waits for a slow disk
	maxEventsSize     = 4 << 20          // maximum number of bytes to read
)

// startEventFile saves all events after each incident, and on stop if
// this host has handed over since. Only its own goroutine blocks on the disk,
// which may hang.
func startEventFile(ctx context.Context, recorder *events.Recorder, save func([]events.Event) error, log *zap.Logger) (stop func()) {
	following, end := context.WithCancel(context.WithoutCancel(ctx))
	kept := recorder.Last()
	ended := make(chan struct{})
	write := func() {
		all := recorder.All()
		kept = all[len(all)-1].Number // covers any further incident during the delay
		if err := save(all); err != nil {
			log.Warn("cannot save the events of the last failover; a restart will lose them", zap.Error(err))
		}
	}
	go func() {
		defer close(ended)
		for e := range recorder.Follow(following, kept) {
			if e.Number > kept && isIncident(e) && wait.Sleep(following, persistDelay) {
				write()
			}
		}
		if slices.ContainsFunc(recorder.Notable(kept), func(e events.Event) bool { return isIncident(e) || e.Kind == "lease_given_up" }) {
			write()
		}
	}()
	return func() {
		end()
		select {
		case <-ended:
		case <-time.After(finalWriteTimeout):
		}
	}
}

// isIncident reports whether e is a change of holder that no operator
// requested. A cluster's first holder does not count.
func isIncident(e events.Event) bool {
	return e.Kind == "holder_changed" && e.Detail("asked") != "true" && e.Detail("from") != ""
}

// saveIn returns a function that replaces the file atomically: a power failure leaves the old or the new one.
func saveIn(file string) func([]events.Event) error {
	return func(all []events.Event) error {
		var text bytes.Buffer
		if err := events.Write(&text, all); err != nil {
			return err
		}
		return renameio.WriteFile(file, text.Bytes(), 0o600, renameio.WithTempDir(filepath.Dir(file)))
	}
}

// restoreEvents adds the events in file to recorder.
func restoreEvents(recorder *events.Recorder, file string, log *zap.Logger) {
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		defer f.Close()
		var earlier []events.Event
		earlier, err = events.Read(io.LimitReader(f, maxEventsSize))
		recorder.Restore(earlier)
	}
	if err != nil {
		log.Warn("cannot read the saved events", zap.Error(err))
	}
}
