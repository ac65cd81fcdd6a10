package rpc

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/vipd/vipd/election/lease"
)

func TestQuarantineIsSentWithItsCode(t *testing.T) {
	response := httptest.NewRecorder()
	answer(response, nil, lease.ErrQuarantine)
	want := `{"error":"` + lease.ErrQuarantine.Error() + `","quarantine":true}`
	if got := strings.TrimSpace(response.Body.String()); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestQuarantineIsRecognizedByItsCode(t *testing.T) {
	for name, c := range map[string]struct {
		body string
		want bool
	}{
		"the code with another text": {`{"error":"just started","quarantine":true}`, true},
		"another refusal":            {`{"error":"just started"}`, false},
	} {
		response := httptest.NewRecorder()
		response.WriteHeader(http.StatusConflict)
		response.Body.WriteString(c.body)
		err := decode(response.Result(), &None{})
		if err == nil || errors.Is(err, lease.ErrQuarantine) != c.want {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
