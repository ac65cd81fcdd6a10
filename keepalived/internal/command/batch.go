package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/vipd/vipd/hint"
)

// Batch builds one hook that runs several commands in turn, whether or not they succeed. The commands
// stay arguments of the hook, so vipd still checks who may change their scripts.
type Batch struct {
	lines      []string
	parameters []string
	usesState  bool
}

// Add appends a command that gets only its own arguments.
func (b *Batch) Add(c Command) { b.lines = append(b.lines, b.references(c.Argv()...)) }

// AddNotify appends a command that also gets keepalived's four arguments: kind (INSTANCE or GROUP),
// name, the state that vipd passes to the hook, and priority.
func (b *Batch) AddNotify(c Command, kind, name string, priority int) {
	call := b.references(c.Argv()...)
	if hint.Quote(name) != name {
		name = b.references(name)
	}
	b.lines = append(b.lines, fmt.Sprintf(`%s %s %s "$state" %d`, call, kind, name, priority))
	b.usesState = true
}

// references makes words positional parameters, and returns the shell code that expands them.
func (b *Batch) references(words ...string) string {
	var code []string
	for _, word := range words {
		b.parameters = append(b.parameters, word)
		code = append(code, fmt.Sprintf(`"${%d}"`, len(b.parameters)))
	}
	return strings.Join(code, " ")
}

// Argv returns the hook. Its exit status is that of the last command.
func (b *Batch) Argv() []string {
	lines := b.lines
	if b.usesState { // vipd appends INSTANCE, a name, the state and a priority
		lines = append([]string{fmt.Sprintf("state=${%d}", len(b.parameters)+3)}, lines...)
	}
	return slices.Concat([]string{"/bin/sh", "-c", strings.Join(lines, "; "), "sh"}, b.parameters)
}
