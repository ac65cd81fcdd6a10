package control

import (
	"context"
	"net/http"
	"time"

	"go.uber.org/zap"
)

// done is the response to a command that has no result.
type done struct{}

// routes returns the handler of the API, which docs/api.md documents.
func routes(d Daemon, log *zap.Logger) http.Handler {
	g := newAccessGuard(log)
	mux := http.NewServeMux()
	routeQueries(mux, g, d)
	routeCommands(mux, g, d)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		writeError(w, UsageError("", "vipd has no %s %s", r.Method, r.URL.Path))
	})
	return mux
}

// routeQueries adds the routes that only read.
func routeQueries(mux *http.ServeMux, g *accessGuard, d Daemon) {
	mux.Handle("GET /v1/status", queryHandler(g, func(ctx context.Context) (Status, error) {
		return status(ctx, d)
	}))
	mux.Handle("GET /v1/leader", queryHandler(g, d.Leader))
	mux.Handle("GET /v1/history", queryWithArguments(g, readWindow, func(ctx context.Context, window time.Duration) (History, error) {
		h, err := d.History(ctx, window)
		return h.complete(), err
	}))
	mux.Handle("GET /v1/simulate", queryWithArguments(g, readSuppose, func(ctx context.Context, s Suppose) (Forecast, error) {
		return simulate(ctx, d, s)
	}))
	mux.Handle("GET /v1/events", queryWithArguments(g, readAfter, func(ctx context.Context, after uint64) (eventLines, error) {
		return d.Events(ctx, after)
	}))
	mux.Handle("GET /v1/evidence", queryWithArguments(g, readPeriod, d.Evidence))
	mux.Handle("GET /v1/tokens", queryHandler(g, func(ctx context.Context) ([]Token, error) {
		tokens, err := d.Tokens(ctx)
		return nonNil(tokens), err
	}))
	mux.Handle("GET /v1/log-level", queryHandler(g, d.LogLevel))
	mux.Handle("GET /v1/drills", queryHandler(g, func(ctx context.Context) ([]Drill, error) {
		drills, err := d.Drills(ctx)
		for i := range drills {
			drills[i] = drills[i].complete()
		}
		return nonNil(drills), err
	}))
	mux.Handle("GET /v1/witness", queryHandler(g, func(ctx context.Context) ([]WitnessView, error) {
		views, err := d.Witness(ctx)
		return nonNil(views), err
	}))
}

// routeCommands adds the routes that change something.
func routeCommands(mux *http.ServeMux, g *accessGuard, d Daemon) {
	mux.Handle("POST /v1/log-level", commandWithoutResult(g, d.SetLogLevel))
	mux.Handle("POST /v1/init", commandHandler(g, d.Init))
	mux.Handle("POST /v1/join", commandHandler(g, func(ctx context.Context, a joinArguments) (Joined, error) {
		return d.Join(ctx, a.Peer, a.Token)
	}))
	mux.Handle("POST /v1/remove", commandWithoutResult(g, d.Remove))
	mux.Handle("POST /v1/leave", commandWithoutResult(g, d.Leave))
	mux.Handle("POST /v1/transfer", commandHandler(g, d.Transfer))
	mux.Handle("POST /v1/drill", commandHandler(g, func(ctx context.Context, o DrillOrder) (Drill, error) {
		drill, err := d.Drill(ctx, o)
		return drill.complete(), err
	}))
	mux.Handle("POST /v1/reload", commandHandler(g, func(ctx context.Context, r Reload) (Reloaded, error) {
		a, err := d.Reload(ctx, r)
		a.Changes = nonNil(a.Changes)
		return a, err
	}))
	mux.Handle("POST /v1/token/create", commandHandler(g, d.CreateToken))
	mux.Handle("POST /v1/token/revoke", commandWithoutResult(g, func(ctx context.Context, a revokeArguments) error {
		return d.RevokeToken(ctx, a.ID)
	}))
	mux.Handle("POST /v1/witness/add", commandWithoutResult(g, d.AddWitness))
	if tuner, ok := d.(Tuner); ok {
		mux.Handle("POST /v1/detect", commandWithoutResult(g, tuner.SetDetect))
	}
	if tester, ok := d.(PortTester); ok {
		mux.Handle("POST /v1/test-ports", commandHandler(g, tester.TestPorts))
	}
	if confirmer, ok := d.(StopConfirmer); ok {
		mux.Handle("POST /v1/confirm-stopped", commandWithoutResult(g, confirmer.ConfirmStopped))
	}
	routeRestart(mux, g, d)
	routeConfiguration(mux, g, d)
	mux.Handle("POST /v1/pause", commandWithoutResult(g, d.Pause))
	mux.Handle("POST /v1/resume", commandWithoutResult(g, d.Resume))
	orders := map[string]func(context.Context) error{"freeze": d.Freeze, "thaw": d.Thaw, "rotate": d.Rotate, "witness/remove": d.RemoveWitness}
	if m, ok := d.(Maintainer); ok {
		orders["service/stop"] = m.StopService
		orders["service/start"] = m.StartService
		orders["service/unmanage"] = m.UnmanageService
	}
	for name, do := range orders {
		mux.Handle("POST /v1/"+name, commandWithoutResult(g, func(ctx context.Context, _ noArguments) error { return do(ctx) }))
	}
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

// commandWithoutResult returns the handler of a command that has no result.
func commandWithoutResult[A arguments](g *accessGuard, do func(context.Context, A) error) http.Handler {
	return commandHandler(g, func(ctx context.Context, arguments A) (done, error) { return done{}, do(ctx, arguments) })
}

func simulate(ctx context.Context, d Daemon, s Suppose) (Forecast, error) {
	f, err := d.Simulate(ctx, s)
	f.Members = nonNil(f.Members)
	return f, err
}

func status(ctx context.Context, d Daemon) (Status, error) {
	s, err := d.Status(ctx)
	if err != nil {
		return Status{}, err
	}
	return s.Complete(), nil
}
