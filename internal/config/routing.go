package config

import (
	"iter"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/vip/route"
)

// mostRoutes is the maximum number of routes, and of rules, in a group. The
// holder verifies each of them every second.
const mostRoutes = 256

// located is a route or a rule with its line in the file.
type located[T any] struct {
	entry T
	line  int
}

// routing reads vip.routes and vip.rules. All groups of a file share the host's routing tables.
func (r *reader) routing(m mapping) (set route.Set) {
	for item, text := range r.routingEntries(m.get("routes")) {
		next, err := route.ParseRoute(text)
		if err != nil {
			r.refuse(item, hint.Of(err), "%s", err)
			continue
		}
		if line, found := conflict(r.routes, next.Conflicts); found {
			r.refuse(item, "give one of them another metric or table, or write one route with several nexthops",
				"the route in line %d has the same destination, table and metric", line)
		}
		set.Routes = append(set.Routes, next)
		r.routes = append(r.routes, located[route.Route]{next, item.at.line})
	}
	for item, text := range r.routingEntries(m.get("rules")) {
		next, err := route.ParseRule(text)
		if err != nil {
			r.refuse(item, hint.Of(err), "%s", err)
			continue
		}
		next = set.AddRule(next)
		if line, found := conflict(r.rules, next.Conflicts); found {
			r.refuse(item, "give one of them another priority, as in priority 1000",
				"the rule in line %d has the same priority and table, and the kernel cannot tell them apart", line)
		}
		r.rules = append(r.rules, located[route.Rule]{next, item.at.line})
	}
	return set
}

// routingEntries yields the items of a list of routes or rules, with their texts.
func (r *reader) routingEntries(list value) iter.Seq2[value, string] {
	items := r.list(list)
	if len(items) > mostRoutes {
		r.refuse(list, "aggregate them, or leave them to a routing daemon", "there are %d entries, and a group may have %d", len(items), mostRoutes)
		items = nil
	}
	return func(yield func(value, string) bool) {
		for _, item := range items {
			if text, ok := r.text(item); ok && !yield(item, text) {
				return
			}
		}
	}
}

// conflict returns the line of the first earlier entry that conflicts.
func conflict[T any](earlier []located[T], conflicts func(T) bool) (line int, found bool) {
	for _, e := range earlier {
		if conflicts(e.entry) {
			return e.line, true
		}
	}
	return 0, false
}
