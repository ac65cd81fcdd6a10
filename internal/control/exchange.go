package control

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"go.uber.org/zap"

	"github.com/vipd/vipd/internal/events"
)

// queryHandler returns the handler of a read-only query, which responds with the
// result of ask.
func queryHandler[A any](g *accessGuard, ask func(context.Context) (A, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		respond(w, r, queryTimeout, throttled(g, ask))
	})
}

// queryWithArguments returns the handler of a read-only query with arguments, which read
// parses from the URL.
func queryWithArguments[Q, R any](g *accessGuard, read func(string) (Q, error), ask func(context.Context, Q) (R, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		q, err := read(r.URL.RawQuery)
		if err != nil {
			writeError(w, err)
			return
		}
		respond(w, r, queryTimeout, throttled(g, func(ctx context.Context) (R, error) { return ask(ctx, q) }))
	}
}

// throttled wraps ask so that it first waits for g's concurrency limit.
func throttled[A any](g *accessGuard, ask func(context.Context) (A, error)) func(context.Context) (A, error) {
	return func(ctx context.Context) (a A, err error) {
		over, err := g.await(ctx)
		if err != nil {
			return a, err
		}
		defer over()
		return ask(ctx)
	}
}

// commandHandler returns the handler of a command: it decodes the arguments from the
// body, calls do, and responds with the result. g rejects unprivileged clients.
// The client, the command and the outcome are logged.
func commandHandler[Q arguments, A any](g *accessGuard, do func(context.Context, Q) (A, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := g.authorize(r.Context(), r.URL.Path); err != nil {
			writeJSON(w, http.StatusForbidden, ErrorOf(err))
			return
		}
		q, err := readArguments[Q](w, r)
		if err != nil {
			writeError(w, err)
			return
		}
		log := g.log.With(append(callerFields(r.Context()), zap.String("order", r.URL.Path), zap.Any("arguments", q))...)
		events.OperatorCommand.Info(log)
		began := time.Now()
		respond(w, r, commandTimeout, func(ctx context.Context) (A, error) {
			a, err := do(ctx, q)
			took := zap.Duration("took", time.Since(began))
			if err != nil {
				log.Warn("the command failed", took, zap.Error(err))
			} else {
				log.Info("the command succeeded", took)
			}
			return a, err
		})
	})
}

func respond[A any](w http.ResponseWriter, r *http.Request, limit time.Duration, ask func(context.Context) (A, error)) {
	ctx, cancel := context.WithTimeout(r.Context(), limit)
	defer cancel()
	ctx, end := tellWaits(ctx, w, r)
	a, err := ask(ctx)
	end()
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(ioTimeout)) // fails without a connection
	if err != nil {
		writeError(w, err)
		return
	}
	writeJSON(w, http.StatusOK, a)
}

// readArguments decodes and validates the body, which must be empty or one JSON
// object with only the fields of Q.
func readArguments[Q arguments](w http.ResponseWriter, r *http.Request) (Q, error) {
	var q Q
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if tooLong, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return q, UsageError("", "the request is longer than %d bytes", tooLong.Limit)
	}
	if err != nil {
		return q, UsageError("", "read the request: %v", err)
	}
	if len(body) > 0 {
		if err := decodeStrictly(body, &q); err != nil {
			return q, UsageError("", "read the request: %v", err)
		}
	}
	return q, q.check()
}

func decodeStrictly(body []byte, to any) error {
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(to); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("something follows the JSON object")
	}
	return nil
}

func writeError(w http.ResponseWriter, err error) {
	e := ErrorOf(err)
	if errors.Is(err, context.DeadlineExceeded) && e.Advice == "" {
		e.Message = "not done in time: " + e.Message
		e.Advice = "it may still happen: see `vipd status`"
	}
	writeJSON(w, httpStatus(e.Code), e)
}

// httpStatus returns the HTTP status for an exit code, for clients other than [Client].
func httpStatus(code int) int {
	switch code {
	case CodeUsage:
		return http.StatusBadRequest
	case CodeNoLeader:
		return http.StatusServiceUnavailable
	default:
		return http.StatusInternalServerError
	}
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	if lines, ok := v.(EventLines); ok {
		lines.write(w)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false) // keep texts like "join <peer>" readable
	_ = e.Encode(v)        // fails only if the client has disconnected
}
