package events

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"
)

func TestAllLinesAreKeptWhateverTheLogShows(t *testing.T) {
	r := NewRecorder(nil)
	out, shown := observer.New(zap.WarnLevel)
	log := zap.New(out).WithOptions(zap.WrapCore(r.Beside)).With(zap.String("state", "MASTER"))
	log.Debug("a vote is given", zap.Duration("took", time.Second))
	log.Warn("lease lost", zap.Uint64("term", 7), zap.Error(errors.New("two\nlines")))

	var got []string
	for _, e := range r.All() {
		text, err := json.Marshal(e)
		if err != nil {
			t.Fatal(err)
		}
		var event map[string]any
		if err := json.Unmarshal(text, &event); err != nil {
			t.Fatal(err)
		}
		delete(event, "number")
		delete(event, "time")
		text, _ = json.Marshal(event) // a map of what JSON has
		got = append(got, string(text))
	}
	want := []string{
		`{"details":{"state":"MASTER","took":"1s"},"level":"debug","message":"a vote is given"}`,
		`{"details":{"error":"two\nlines","state":"MASTER","term":7},"kind":"lease_lost","level":"warn","message":"lease lost","type":"lease_lost"}`,
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	if shown.Len() != 1 {
		t.Errorf("the log shows %d lines, want the warning only", shown.Len())
	}
}

func TestSecretsAreTakenOutBeforeAnEventIsKept(t *testing.T) {
	r := NewRecorder(strings.NewReplacer("hunter2", "…").Replace)
	zap.New(r.Beside(zapcore.NewNopCore())).Error("hook failed", zap.String("error", "notify.sh hunter2"))
	if got := r.Notable(0)[0].Detail("error"); got != "notify.sh …" {
		t.Errorf("the event has %q", got)
	}
}

func TestASecretThatReadsLikeANumberLeavesTheEventWhole(t *testing.T) {
	r := NewRecorder(strings.NewReplacer("1234", "…", "true", "…").Replace)
	zap.New(r.Beside(zapcore.NewNopCore())).Info("holder changed", zap.Int("term", 51234), zap.Bool("asked", true), zap.String("reason", `"1234" failed`))
	e := r.Notable(0)[0]
	if e.Detail("term") != "51234" || e.Detail("asked") != "true" || e.Detail("reason") != `"…" failed` {
		t.Errorf("the event has %s", e.Details)
	}
}

func TestADetailIsText(t *testing.T) {
	e := Event{Details: json.RawMessage(`{"to":"vm2","term":7,"members":["vm2"]}`)}
	for name, want := range map[string]string{"to": "vm2", "term": "7", "members": `["vm2"]`, "from": ""} {
		if got := e.Detail(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestFineEventsDoNotPushOutNotableOnes(t *testing.T) {
	r := NewRecorder(nil)
	log := zap.New(r.Beside(zapcore.NewNopCore()))
	log.Info("vipd is running")
	for i := range 2 * maxFine {
		log.Info("something", zap.Int("number", i))
	}
	all := r.All()
	if len(all) != maxFine+1 || all[0].Kind != "started" || all[1].Detail("number") != "4096" {
		t.Errorf("%d events are left, the first is %+v", len(all), all[0])
	}
	for range 2 * fineBytes / maxDetailsSize {
		log.Info("something large", zap.ByteString("text", bytes.Repeat([]byte("x"), 2*maxDetailsSize)))
	}
	size := 0
	for _, e := range r.All() {
		size += len(e.Details)
	}
	if size < fineBytes/2 || size > fineBytes {
		t.Errorf("the events have %d bytes, want nearly %d", size, fineBytes)
	}
}

func TestADebugLineThatRepeatsIsLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecorder(nil)
		log := zap.New(r.Beside(zapcore.NewNopCore()))
		for range 2 * 60 {
			log.Debug("raft: failed to contact")
			log.Info("hook output")
			time.Sleep(time.Second)
		}
		if n := len(r.All()); n != 2*60+2*maxRepeats {
			t.Errorf("%d events were kept", n)
		}
	})
}

func TestAReaderGetsWhatItHasNotSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := NewRecorder(nil)
		log := zap.New(r.Beside(zapcore.NewNopCore()))
		log.Info("vipd is running")
		log.Info("lease gained")
		seen := r.Notable(0)[0].Number
		ctx, cancel := context.WithCancel(t.Context())
		var got []string
		go func() {
			for e := range r.Follow(ctx, seen) {
				got = append(got, e.Kind)
			}
			got = append(got, "end")
		}()
		synctest.Wait()
		log.Debug("not notable")
		log.Warn("lease lost")
		synctest.Wait()
		cancel()
		synctest.Wait()
		if d := cmp.Diff([]string{"lease_gained", "lease_lost", "end"}, got); d != "" {
			t.Errorf("(-want +got):\n%s", d)
		}
	})
}

func TestNumbersGrowOverARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var last uint64
		for range 2 {
			r := NewRecorder(nil)
			zap.New(r.Beside(zapcore.NewNopCore())).Info("vipd is running")
			if n := r.Notable(last); len(n) != 1 {
				t.Fatalf("%d events after number %d, want one", len(n), last)
			}
			last = r.Notable(0)[0].Number
			time.Sleep(time.Second)
		}
	})
}

func TestNumbersGrowAlthoughTheClockWasSetBack(t *testing.T) {
	r := NewRecorder(nil)
	ahead := r.Last() + uint64(time.Hour.Microseconds())
	r.Restore([]Event{{Number: ahead, Kind: "started"}})
	zap.New(r.Beside(zapcore.NewNopCore())).Info("vipd is running")
	if n := r.Notable(ahead); len(n) != 1 {
		t.Errorf("%d events are new, want one", len(n))
	}
}

func BenchmarkRecord(b *testing.B) {
	log := zap.New(NewRecorder(nil).Beside(zapcore.NewNopCore()))
	for b.Loop() {
		log.Info("an answer came late", zap.String("member", "vm2"), zap.Duration("after", time.Second))
	}
}
