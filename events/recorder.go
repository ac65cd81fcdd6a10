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

// Limits of a [Recorder]. The oldest events go first.
const (
	mostNotable, notableBytes = 512, 256 << 10
	mostFine, fineBytes       = 4096, 1 << 20
	longDetails               = 16 << 10 // bytes of one event; the rest is cut
	mostRepeats               = 10       // debug lines with the same message in a minute; the rest is left out
)

// Recorder keeps the last events. [NewRecorder] makes one.
type Recorder struct {
	encoder zapcore.Encoder // of the details
	redact  atomic.Pointer[func(string) string]

	mu            sync.Mutex // held for moments only
	last          uint64     // the number of the last event
	complete      time.Time
	minute        time.Time      // when repeats was empty
	repeats       map[string]int // how often each debug message came since
	notable, fine queue
	news          chan struct{} // closed when a notable event comes
}

// NewRecorder returns a recorder without events. redact takes secrets out of the details of an event,
// which it gets as JSON; nil if there are none.
func NewRecorder(redact func(string) string) *Recorder {
	r := &Recorder{
		encoder: zapcore.NewJSONEncoder(zapcore.EncoderConfig{SkipLineEnding: true, EncodeTime: zapcore.RFC3339NanoTimeEncoder, EncodeDuration: zapcore.StringDurationEncoder}),
		last:    uint64(time.Now().UnixMicro()), // so the numbers grow over a restart
		notable: queue{most: mostNotable, mostBytes: notableBytes},
		fine:    queue{most: mostFine, mostBytes: fineBytes},
		news:    make(chan struct{}),

		complete: time.Now(),
		repeats:  make(map[string]int),
	}
	r.Redact(redact)
	return r
}

// Redact replaces the function that takes secrets out of the details of later events.
func (r *Recorder) Redact(redact func(string) string) {
	if redact == nil {
		redact = func(details string) string { return details }
	}
	r.redact.Store(&redact)
}

// Beside returns a core that records each entry, whatever its level, and hands the entry to out if
// out wants entries of that level. It is for [zap.WrapCore].
func (r *Recorder) Beside(out zapcore.Core) zapcore.Core {
	return zapcore.NewTee(out, core{recorder: r})
}

// Last returns the number of the last event.
func (r *Recorder) Last() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// Notable returns the notable events with greater numbers than after, the oldest first.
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

// Complete returns since when all events are there: since the start, or since the last event that had
// to go.
func (r *Recorder) Complete() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.complete
}

// Follow yields the notable events with greater numbers than after, and then each new one, until ctx
// ends. A reader that is too slow misses the oldest events.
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
	return slices.Clone(r.notable.events[i:]), r.news
}

// Restore adds events of an earlier life of the daemon, the oldest first. Call Restore before anything
// is recorded.
func (r *Recorder) Restore(earlier []Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range earlier {
		r.last = max(r.last, e.Number) // the clock may have been set back since
		r.keep(e.Redacted(*r.redact.Load()))
	}
}

// wants reports whether an entry is to be recorded. While a member is down, raft says the same many
// times a second, and would push out all else.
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
	return r.repeats[e.Message] <= mostRepeats
}

func (r *Recorder) add(e Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last++
	e.Number = r.last
	r.keep(e)
}

// keep stores an event; the caller has r.mu.
func (r *Recorder) keep(e Event) {
	q := &r.fine
	if e.Kind != "" {
		q = &r.notable
		close(r.news)
		r.news = make(chan struct{})
	}
	if lost := q.add(e); lost.After(r.complete) {
		r.complete = lost
	}
}

// queue holds events up to a number and a size.
type queue struct {
	events                 []Event // the oldest first
	bytes, most, mostBytes int
}

// add returns the time of the last event that had to go.
func (q *queue) add(e Event) (lost time.Time) {
	q.events = append(q.events, e)
	q.bytes += e.size()
	for len(q.events) > q.most || q.bytes > q.mostBytes {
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
	with     []zapcore.Field // the fields of each entry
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
	c.recorder.add(Event{
		Time: e.Time, Kind: KindOf(e.Message).Name, Level: e.Level.String(), Message: e.Message, Details: cut(withoutSecrets(details.String(), *c.recorder.redact.Load())),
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

// jsonText matches a string in JSON.
var jsonText = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)

// withoutSecrets redacts the texts of a JSON object. A secret may read like a number or like true, and
// without those the object would be none.
func withoutSecrets(object string, redact func(string) string) string {
	if redact(object) == object {
		return object
	}
	return jsonText.ReplaceAllStringFunc(object, redact)
}

// cut returns a JSON object. Of a long object it keeps the beginning, as text.
func cut(object string) json.RawMessage {
	if len(object) <= longDetails {
		return json.RawMessage(object)
	}
	text, _ := json.Marshal(map[string]string{"cut": object[:longDetails]}) // texts can be encoded
	return text
}

// Sync implements [zapcore.Core]. There is nothing to wait for.
func (core) Sync() error { return nil }
