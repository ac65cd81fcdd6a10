package rpc

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/vipd/vipd/election/trust"
)

// The port limits other callers by their handshakes, so each of their calls must need one.
func TestOnlyAMemberMayUseAConnectionAgain(t *testing.T) {
	for peer, want := range map[*trust.Peer]string{
		{Protocol: trust.Members, ID: "a"}:              "",
		{Protocol: trust.Members, ID: "a", Joins: true}: "close",
		{Protocol: trust.Join}:                          "close",
		{Protocol: trust.Form}:                          "close",
	} {
		ctx := WithCaller(t.Context(), Caller{Peer: *peer, since: time.Now()})
		response := httptest.NewRecorder()
		limitReuse(http.NotFoundHandler()).ServeHTTP(response, httptest.NewRequestWithContext(ctx, http.MethodPost, "/", http.NoBody))
		if got := response.Header().Get("Connection"); got != want {
			t.Errorf("%+v: Connection is %q, want %q", *peer, got, want)
		}
	}
}
