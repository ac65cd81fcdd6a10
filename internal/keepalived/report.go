package keepalived

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/hint"
)

// Fate says what became of a statement.
type Fate string

// The fates. Taken: vipd does the same. Changed: vipd does nearly the same, or does it in another
// way. Dropped: nothing of the statement is in the result.
const (
	Taken   Fate = "taken over"
	Changed Fate = "changed"
	Dropped Fate = "dropped"
)

// Line is a statement of a source and what became of it.
type Line struct {
	File string `json:"file"`
	Line int    `json:"line"`
	Text string `json:"text"` // the statement, without a password
	Fate Fate   `json:"fate"`
	Why  string `json:"why"`
	// Rest is the part of Why that Result.Todo does not have.
	Rest string `json:"-"`
}

// outcome is the fate of a statement. Dropped overrides Changed, which overrides Taken.
type outcome struct {
	fate     Fate
	reasons  []string
	urgent   []string // the reasons that the operator must review
	notes    []string // further reasons, which do not affect the fate
	fallback string   // why the statement is dropped if nothing uses it
}

// remark is one reason for a fate.
type remark struct {
	of   *outcome
	text string
}

// review also lists the remark in Result.Todo.
func (r remark) review() {
	if !slices.Contains(r.of.urgent, r.text) {
		r.of.urgent = append(r.of.urgent, r.text)
	}
}

func (o *outcome) taken(why string, args ...any) {
	if o.fate == "" {
		o.fate = Taken
		o.reasons = []string{fmt.Sprintf(why, args...)}
	}
}

// changed adds to the reasons of earlier changes.
func (o *outcome) changed(why string, args ...any) remark {
	text := fmt.Sprintf(why, args...)
	switch {
	case o.fate == Dropped:
	case o.fate != Changed:
		o.fate = Changed
		o.reasons = []string{text}
	case !slices.Contains(o.reasons, text):
		o.reasons = append(o.reasons, text)
	}
	return remark{o, text}
}

func (o *outcome) dropped(why string, args ...any) remark {
	text := fmt.Sprintf(why, args...)
	o.fate = Dropped
	o.reasons = []string{text}
	o.urgent = nil
	o.notes = nil
	return remark{o, text}
}

// unused drops the statement unless it gets another fate, before or later. Several groups may share a
// statement, and one that uses it is enough.
func (o *outcome) unused(why string, args ...any) {
	o.fallback = cmp.Or(o.fallback, fmt.Sprintf(why, args...))
}

const (
	maxGuesses = 100 // unknown keywords for which a similar one is searched, which takes time
	maxActions = 50
)

// report collects the fates of all hosts.
type report struct {
	lines   []Line
	todo    []action
	index   map[string]int // into todo, by text
	reasons map[string]reason
	known   []string // all keywords
	guesses int
}

// action is an entry of Result.Todo. The same entry from several hosts is listed once.
type action struct {
	place, text string
	repeats     int
}

// add appends the statements of a host in the order of the source.
func (r *report) add(h *host) {
	if r.reasons == nil {
		r.reasons = reasons()
		r.index = make(map[string]int)
		r.known = slices.Concat(strings.Fields(imported), slices.Sorted(maps.Keys(r.reasons)))
	}
	all := r.visible(slices.Clone(h.directives), h.root.block)
	slices.SortStableFunc(all, func(a, b *statement) int { return a.Order - b.Order })
	for _, s := range all {
		why := slices.Concat(s.reasons, s.notes)
		line := Line{File: s.At.File, Line: s.At.Line, Text: s.text(), Fate: s.fate, Why: strings.Join(why, "; ")}
		if len(s.urgent) > 0 && r.mark(s) {
			why = slices.DeleteFunc(why, func(reason string) bool { return slices.Contains(s.urgent, reason) })
		}
		line.Rest = strings.Join(why, "; ")
		r.lines = append(r.lines, line)
	}
}

// mark adds a statement to the actions, and reports whether Result.Todo has room for it.
func (r *report) mark(s *statement) bool {
	text := fmt.Sprintf("%.60s: %s", s.text(), strings.Join(s.urgent, "; "))
	if i, seen := r.index[text]; seen {
		r.todo[i].repeats++
	} else {
		r.index[text] = len(r.todo)
		r.todo = append(r.todo, action{place: fmt.Sprintf("%s:%d", s.At.File, s.At.Line), text: text})
	}
	return r.index[text] < maxActions
}

// visible appends the statements of a block to all, except those within a dropped statement. It drops
// those that have no fate yet.
func (r *report) visible(all, block []*statement) []*statement {
	for _, s := range block {
		if s.fate == "" {
			r.drop(s)
		}
		all = append(all, s)
		if s.fate != Dropped && !s.opaque {
			all = r.visible(all, s.block)
		}
	}
	return all
}

func (r *report) drop(s *statement) {
	known, ok := r.reasons[s.keyword()]
	switch {
	case s.fallback != "":
		s.dropped("%s", s.fallback)
	case strings.HasPrefix(s.keyword(), "//") && len(s.block) == 0:
		s.dropped("a remark, which keepalived ignores as an unknown keyword")
	case ok && known.review && s.enabled():
		s.dropped("%s", known.why).review()
	case ok:
		s.dropped("%s", known.why)
	case s.Secret:
		s.dropped("a brace in the password ends the statement, also for keepalived")
	case slices.Contains(r.known, s.keyword()):
		s.dropped("keepalived ignores it, because it is in the wrong block: check the braces above it").review()
	default:
		r.dropUnknown(s)
	}
}

func (r *report) dropUnknown(s *statement) {
	why := "keepalived 2.4 does not know this keyword, and ignores it"
	r.guesses++
	if r.guesses <= maxGuesses {
		if near, ok := hint.Nearest(s.keyword(), r.known); ok {
			why = "unknown keyword: did you mean " + near + "?"
		}
	}
	if dropped := s.dropped("%s", why); len(s.block) > 0 {
		dropped.review() // keepalived does not skip an unknown block, so its } may have ended another one
	}
}

// actions returns Result.Todo.
func (r *report) actions() []string {
	var all []string
	for _, a := range r.todo[:min(len(r.todo), maxActions)] {
		if a.repeats > 0 {
			a.place += fmt.Sprintf(" (and %d more)", a.repeats)
		}
		all = append(all, a.place+": "+a.text)
	}
	if more := len(r.todo) - maxActions; more > 0 {
		all = append(all, fmt.Sprintf("%d more lines need review: see the changed and dropped lines of the report", more))
	}
	return all
}

// text returns the statement in a short form, without a password.
func (s *statement) text() string {
	text := strings.Join(s.Words, " ")
	switch {
	case strings.HasPrefix(s.keyword(), "auth_"):
		text = s.keyword()
	case s.Secret:
		text = "…"
	}
	if len(s.block) > 0 && (s.fate == Dropped || s.opaque) {
		text += " {…}"
	}
	return text
}
