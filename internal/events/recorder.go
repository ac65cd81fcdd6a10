package events

import (
	"cmp"
	"context"
	"encoding/json"
	"iter"
	"regexp"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap/zapcore"
)

// Limits of a [Recorder]. The oldest events are evicted first.
const (
	maxNotable     = 512
	notableBytes   = 256 << 10
	maxFine        = 4096
	fineBytes      = 1 << 20
	maxDetailsSize = 16 << 10 // bytes per event; the rest is truncated
	maxRepeats     = 10       // debug entries per message and minute; the rest is dropped
)

// Recorder keeps the most recent events. Create one with [NewRecorder].
type Recorder struct {
	encoder zapcore.Encoder // encodes the details
	redact  atomic.Pointer[func(string) string]

	mu            sync.Mutex // only held briefly
	last          uint64     // the number of the last event
	complete      time.Time
	minute        time.Time      // start of the current rate-limit window
	repeats       map[string]int // debug entries in the window, by message
	notable, fine queue
	added         chan struct{} // closed when a notable event is recorded
}

// NewRecorder returns an empty recorder. redact removes secrets from an event's
// JSON details, and may be nil.
func NewRecorder(redact func(string) string) *Recorder {
	r := &Recorder{
		encoder: zapcore.NewJSONEncoder(zapcore.EncoderConfig{
			SkipLineEnding: true, EncodeTime: zapcore.RFC3339NanoTimeEncoder, EncodeDuration: zapcore.StringDurationEncoder,
		}),
		last:    uint64(time.Now().UnixMicro()), // so that numbers increase across restarts
		notable: queue{maxEvents: maxNotable, maxBytes: notableBytes},
		fine:    queue{maxEvents: maxFine, maxBytes: fineBytes},
		added:   make(chan struct{}),

		complete: time.Now(),
		repeats:  make(map[string]int),
	}
	r.Redact(redact)
	return r
}

// Redact replaces the function that removes secrets from the details of later
// events.
func (r *Recorder) Redact(redact func(string) string) {
	if redact == nil {
		redact = func(details string) string { return details }
	}
	r.redact.Store(&redact)
}

// Beside returns a tee that records every entry, whatever its level, and passes
// those that out enables on to out. Use it with [zap.WrapCore].
func (r *Recorder) Beside(out zapcore.Core) zapcore.Core {
	return zapcore.NewTee(out, core{recorder: r})
}

// Last returns the number of the last event.
func (r *Recorder) Last() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// Notable returns the notable events numbered above after, oldest first.
func (r *Recorder) Notable(after uint64) []Event {
	found, _ := r.since(after)
	return found
}

// All returns all events, the oldest first.
func (r *Recorder) All() []Event {
	r.mu.Lock()
	all := slices.Concat(r.notable.events, r.fine.events)
	r.mu.Unlock()
	slices.SortFunc(all, func(a, b Event) int { return cmp.Compare(a.Number, b.Number) })
	return all
}

// Complete returns the time since which no event is missing: startup, or the
// last evicted event.
func (r *Recorder) Complete() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.complete
}

// Follow yields the notable events numbered above after, and then each new one,
// until ctx is done. A slow reader misses the oldest events.
func (r *Recorder) Follow(ctx context.Context, after uint64) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		for {
			found, news := r.since(after)
			for _, e := range found {
				if ctx.Err() != nil || !yield(e) {
					return
				}
				after = e.Number
			}
			select {
			case <-news:
			case <-ctx.Done():
				return
			}
		}
	}
}

// since returns the notable events after that number, and a channel that is closed when the next one
// comes.
func (r *Recorder) since(after uint64) ([]Event, <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := sort.Search(len(r.notable.events), func(i int) bool { return r.notable.events[i].Number > after })
	return slices.Clone(r.notable.events[i:]), r.added
}

// Restore adds events from before a restart, oldest first. Call it before
// anything is recorded.
func (r *Recorder) Restore(earlier []Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range earlier {
		r.last = max(r.last, e.Number) // the clock may have been set back since
		r.keep(e.Redacted(*r.redact.Load()))
	}
}

// wants rate-limits debug entries. While a member is down, Raft repeats the
// same message many times a second, which would evict everything else.
func (r *Recorder) wants(e zapcore.Entry) bool {
	if e.Level != zapcore.DebugLevel {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.Time.Sub(r.minute) >= time.Minute {
		r.minute = e.Time
		clear(r.repeats)
	}
	r.repeats[e.Message]++
	return r.repeats[e.Message] <= maxRepeats
}

func (r *Recorder) add(e Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last++
	e.Number = r.last
	r.keep(e)
}

// keep stores an event. The caller must hold r.mu.
func (r *Recorder) keep(e Event) {
	q := &r.fine
	if e.Kind != "" {
		q = &r.notable
		close(r.added)
		r.added = make(chan struct{})
	}
	if lost := q.add(e); lost.After(r.complete) {
		r.complete = lost
	}
}

// queue holds events up to a maximum count and size.
type queue struct {
	events                     []Event // the oldest first
	bytes, maxEvents, maxBytes int
}

// add appends e and returns the time of the last event that it evicted.
func (q *queue) add(e Event) (lost time.Time) {
	q.events = append(q.events, e)
	q.bytes += e.size()
	for len(q.events) > q.maxEvents || q.bytes > q.maxBytes {
		lost = q.events[0].Time
		q.bytes -= q.events[0].size()
		q.events[0] = Event{} // frees the details
		q.events = q.events[1:]
	}
	return lost
}

// core records the entries of a logger.
type core struct {
	recorder *Recorder
	with     []zapcore.Field // fields added to every entry
}

// Enabled implements [zapcore.Core].
func (core) Enabled(zapcore.Level) bool { return true }

// With implements [zapcore.Core].
func (c core) With(fields []zapcore.Field) zapcore.Core {
	c.with = slices.Concat(c.with, fields)
	return c
}

// Check implements [zapcore.Core].
func (c core) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	return checked.AddCore(e, c)
}

// Write implements [zapcore.Core].
func (c core) Write(e zapcore.Entry, fields []zapcore.Field) error {
	if !c.recorder.wants(e) {
		return nil
	}
	details, err := c.recorder.encoder.EncodeEntry(zapcore.Entry{}, slices.Concat(c.with, fields))
	if err != nil {
		return err
	}
	defer details.Free()
	t := TypeOf(e.Message, fields)
	c.recorder.add(Event{
		Time: e.Time, Kind: t.Kind().Name, Type: string(t), Level: e.Level.String(), Message: e.Message,
		Details: truncate(withoutSecrets(details.String(), *c.recorder.redact.Load())),
	})
	return nil
}

// Redacted returns e with redact applied to the strings in its details.
func (e Event) Redacted(redact func(string) string) Event {
	if len(e.Details) > 0 {
		e.Details = json.RawMessage(withoutSecrets(string(e.Details), redact))
	}
	return e
}

// jsonText matches a JSON string.
var jsonText = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// withoutSecrets redacts only the strings in a JSON object. A secret may look
// like a number or true, and replacing those would make the JSON invalid.
func withoutSecrets(object string, redact func(string) string) string {
	if redact(object) == object {
		return object
	}
	return jsonText.ReplaceAllStringFunc(object, redact)
}

// truncate returns object unchanged or, if it is too long, an object that holds its
// beginning as a string.
func truncate(object string) json.RawMessage {
	if len(object) <= maxDetailsSize {
		return json.RawMessage(object)
	}
	text, _ := json.Marshal(map[string]string{"cut": object[:maxDetailsSize]}) // a string map always encodes
	return text
}

// Sync implements [zapcore.Core]. There is nothing to wait for.
func (core) Sync() error { return nil }
