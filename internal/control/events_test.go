package control

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"github.com/vipd/vipd/internal/events"
)

func TestMonitoringGetsTheEventsThatItHasNotSeen(t *testing.T) {
	recorder := events.NewRecorder(nil)
	log := zap.New(recorder.Beside(zapcore.NewNopCore()))
	log.Info("vipd is running")
	log.Debug("not notable")
	log.Warn("lease lost", zap.String("reason", "<silence>"))
	ask := func(path string) (int, string) {
		w := httptest.NewRecorder()
		Admin{Events: recorder, Page: http.NotFoundHandler()}.handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, http.NoBody))
		return w.Code, w.Body.String()
	}
	_, all := ask("/v1/events")
	found, err := events.Read(strings.NewReader(all))
	if err != nil || len(found) != 2 || strings.Count(all, "\n") != 2 {
		t.Fatalf("got %s: %v", all, err)
	}
	if _, rest := ask("/v1/events?after=" + fmt.Sprint(found[0].Number)); strings.Count(rest, "\n") != 1 || !strings.Contains(rest, `"reason":"<silence>"`) {
		t.Errorf("after the first: %s", rest)
	}
	for _, after := range []string{"x", "-1", "%zz"} {
		if status, text := ask("/v1/events?after=" + after); status != http.StatusBadRequest {
			t.Errorf("after=%s: %d %s", after, status, text)
		}
	}
}

func TestThePeriodOfEvidenceIsRead(t *testing.T) {
	w := Period{From: time.Date(2026, 11, 28, 12, 37, 0, 1000, time.UTC), To: time.Date(2026, 11, 28, 12, 39, 0, 0, time.UTC)}
	if got, err := readPeriod(w.query()); err != nil || got != w {
		t.Errorf("got %v: %v", got, err)
	}
	for _, query := range []string{"", "from=yesterday&to=now", "from=2026-11-28T12:37:00Z", "%zz"} {
		if _, err := readPeriod(query); err == nil {
			t.Errorf("%s is a window", query)
		}
	}
}
