package control

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"net/url"
	"strings"
)

// waitingHeader in a request asks what it waits for, if it is slow. The server then sends it in interim responses with
// the status 102, percent-encoded.
const waitingHeader = "Vipd-Waiting"

// usualWait returns what a request waits for, unless its handler knows better. It is "" if that is only the daemon.
func usualWait(r *http.Request) string {
	name := strings.TrimPrefix(r.URL.Path, "/v1/")
	if r.Method == http.MethodGet {
		return usualQueryWait(name)
	}
	switch name {
	case "init":
		return "the test that no other machine has the VIPs, and the first election"
	case "join":
		return "the cluster to admit this host"
	case "leave", "remove":
		return "the other members to accept the removal"
	case "reload":
		return "the new checks and services to be tried, and the changes to be applied"
	case "reload-plan":
		return "all hosts to validate their files and try the new checks"
	case "reload-member":
		return "that host to reload its file"
	case "restart":
		return "the test of the binary and the file, and for running hooks"
	case "detect":
		return "all hosts to adopt the new value, which takes up to seven times the longer one"
	case "rotate":
		return "all members to get their new certificates"
	case "witness/add", "witness/remove":
		return "the object store, and for all hosts to confirm the change"
	case "test-ports":
		return "the other hosts to try the ports"
	case "pause", "resume", "confirm-stopped":
		return "that host to store the order"
	case "log-level":
		return ""
	}
	return "the cluster's leader"
}

func usualQueryWait(name string) string {
	switch name {
	case "status", "leader", "history", "simulate", "diff":
		return "the cluster's leader"
	case "evidence":
		return "the events of all members"
	case "witness":
		return "each member's view of the witness"
	}
	return ""
}

// tellWaits begins the wait of a request, of which the client is told if it has asked. end must be called before the
// response is written.
func tellWaits(ctx context.Context, w http.ResponseWriter, r *http.Request) (_ context.Context, end func()) {
	if r.Header.Get(waitingHeader) != "" {
		ctx = withRelayedProgress(ctx, func(what string) {
			w.Header().Set(waitingHeader, url.PathEscape(what))
			w.WriteHeader(http.StatusProcessing)
			w.Header().Del(waitingHeader)
		})
	}
	return BeginProgress(ctx, usualWait(r))
}

// askForWaits begins the wait for the response to r, and returns a request for which the daemon names that wait.
func askForWaits(r *http.Request) (_ *http.Request, end func()) {
	ctx, end := BeginProgress(r.Context(), "the daemon")
	if reporterOf(ctx) == nil {
		return r, end
	}
	r.Header.Set(waitingHeader, "?")
	return r.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		Got1xxResponse: func(_ int, header textproto.MIMEHeader) error {
			if what, _ := url.PathUnescape(header.Get(waitingHeader)); what != "" { // it is empty after an error
				SetProgress(ctx, what)
			}
			return nil
		},
	})), end
}
