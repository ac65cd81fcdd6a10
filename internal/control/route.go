package control

import (
	"context"
	"net/http"
	"slices"
)

// The types in this file derive a route's client side, Call, and its server side, Handle, from its declaration.
// The type also decides who may use the route. A query is a GET, which anybody with access to the socket may send.
// A command is a POST, which needs root and is logged.

// Route is the declaration of a route, of any of the types in this file.
type Route interface {
	// Pattern returns the method and the path, such as "GET /v1/status".
	Pattern() string
}

var declared []Route //nolint:gochecknoglobals // filled by the declarations, and constant afterwards

func declare[R Route](r R) R {
	declared = append(declared, r)
	return r
}

// Routes returns all declared routes. The daemon must have a [Handler] for each.
func Routes() []Route { return slices.Clone(declared) }

// Handler is the server side of one route.
type Handler struct {
	pattern string
	guarded func(*accessGuard) http.Handler
}

// completion replaces the null lists in a response, and adds what follows from its other fields. It may be nil.
type completion[R any] func(R) R

func (complete completion[R]) of(response R, err error) (R, error) {
	if complete == nil || err != nil {
		return response, err
	}
	return complete(response), nil
}

// Query is a query without arguments.
type Query[R any] struct {
	name     string
	complete completion[R]
}

// Pattern implements [Route].
func (q Query[R]) Pattern() string { return "GET /v1/" + q.name }

// Call sends the query.
func (q Query[R]) Call(ctx context.Context, c *Client) (R, error) {
	return exchange[R](ctx, c, http.MethodGet, q.name, nil)
}

// Handle returns the handler that responds with the result of ask.
func (q Query[R]) Handle(ask func(context.Context) (R, error)) Handler {
	return Handler{q.Pattern(), func(g *accessGuard) http.Handler {
		return queryHandler(g, func(ctx context.Context) (R, error) { return q.complete.of(ask(ctx)) })
	}}
}

// QueryWith is a query with arguments in its URL.
type QueryWith[A, R any] struct {
	name     string
	write    func(A) string          // returns the URL's query
	read     func(string) (A, error) // the inverse of write
	complete completion[R]
}

// Pattern implements [Route].
func (q QueryWith[A, R]) Pattern() string { return "GET /v1/" + q.name }

// Call sends the query.
func (q QueryWith[A, R]) Call(ctx context.Context, c *Client, a A) (R, error) {
	target := q.name
	if query := q.write(a); query != "" {
		target += "?" + query
	}
	return exchange[R](ctx, c, http.MethodGet, target, nil)
}

// Handle returns the handler that responds with the result of ask.
func (q QueryWith[A, R]) Handle(ask func(context.Context, A) (R, error)) Handler {
	return Handler{q.Pattern(), func(g *accessGuard) http.Handler {
		return queryWithArguments(g, q.read, func(ctx context.Context, a A) (R, error) { return q.complete.of(ask(ctx, a)) })
	}}
}

// Command is a command with arguments and a result.
type Command[A arguments, R any] struct {
	name     string
	complete completion[R]
}

// Pattern implements [Route].
func (m Command[A, R]) Pattern() string { return "POST /v1/" + m.name }

// Call sends the command.
func (m Command[A, R]) Call(ctx context.Context, c *Client, a A) (R, error) {
	return exchange[R](ctx, c, http.MethodPost, m.name, a)
}

// Handle returns the handler that responds with the result of do, which gets only valid arguments.
func (m Command[A, R]) Handle(do func(context.Context, A) (R, error)) Handler {
	return Handler{m.Pattern(), func(g *accessGuard) http.Handler {
		return commandHandler(g, func(ctx context.Context, a A) (R, error) { return m.complete.of(do(ctx, a)) })
	}}
}

// done is the response to a command that has no result.
type done struct{}

// Order is a command without a result.
type Order[A arguments] struct{ name string }

func (o Order[A]) command() Command[A, done] { return Command[A, done]{name: o.name} }

// Pattern implements [Route].
func (o Order[A]) Pattern() string { return o.command().Pattern() }

// Call sends the command.
func (o Order[A]) Call(ctx context.Context, c *Client, a A) error {
	_, err := o.command().Call(ctx, c, a)
	return err
}

// Handle returns the handler that calls do.
func (o Order[A]) Handle(do func(context.Context, A) error) Handler {
	return o.command().Handle(func(ctx context.Context, a A) (done, error) { return done{}, do(ctx, a) })
}

// Action is a command without arguments or a result.
type Action struct{ name string }

// Pattern implements [Route].
func (a Action) Pattern() string { return Order[NoArguments](a).Pattern() }

// Call sends the command.
func (a Action) Call(ctx context.Context, c *Client) error {
	return Order[NoArguments](a).Call(ctx, c, NoArguments{})
}

// Handle returns the handler that calls do.
func (a Action) Handle(do func(context.Context) error) Handler {
	return Order[NoArguments](a).Handle(func(ctx context.Context, _ NoArguments) error { return do(ctx) })
}
