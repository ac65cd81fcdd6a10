package rpc

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// FuzzAnswer lets a host give any answer to a call. decode must return an error or what was asked
// for.
func FuzzAnswer(f *testing.F) {
	for _, seed := range []string{
		`{"cluster":"c","detect":500000000,"voters":["1"]}`, `{"error":"no","hint":"do"}`, `{"error":"no","leader":"10.11.12.4:7600"}`,
		`{"no_leader":true}`, `{"unknown":true,"error":"who"}`, `{}`, `null`, ``, `[`, `{"detect":1e99}`, "\xff",
		strings.Repeat("[", 10_001), `{"leader":"http://x/"}`,
	} {
		for _, status := range []int{http.StatusOK, http.StatusConflict, http.StatusNotFound, http.StatusBadRequest} {
			f.Add(status, []byte(seed))
		}
	}
	f.Fuzz(func(t *testing.T, status int, body []byte) {
		answer := &http.Response{StatusCode: status, Status: fmt.Sprint(status), Body: io.NopCloser(bytes.NewReader(body))}
		var info ClusterInfo
		err := decode(answer, &info)
		switch {
		case err == nil && (status != http.StatusOK || !json.Valid(body)):
			t.Errorf("%d %q was taken for %+v", status, body, info)
		case err == nil:
			return
		case len(err.Error()) > 3*len(body)+1000: // a byte that is no UTF-8 becomes three bytes
			t.Errorf("an error of %d bytes from an answer of %d", len(err.Error()), len(body))
		}
		if next, ok := errors.AsType[redirect](err); ok {
			if _, err := WithPort(string(next)); err == nil && strings.ContainsAny(string(next), "/@# \n") {
				t.Errorf("the leader is said to be at %q", next)
			}
			return
		}
		if again := toRefusal(err).err(); again.Error() != err.Error() {
			t.Errorf("%v is passed on as %v", err, again)
		}
	})
}
