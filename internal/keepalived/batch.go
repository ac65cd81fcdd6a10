package keepalived

import (
	"fmt"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/hint"
)

// batch builds one hook that starts several commands in order and then waits for all. As under keepalived, one that
// hangs does not keep the next from running. The commands stay arguments of the hook, so vipd still checks who may
// change their scripts.
type batch struct {
	lines      []string
	parameters []string
	usesState  bool
}

// Add appends a command that gets only its own arguments.
func (b *batch) Add(c commandLine) { b.lines = append(b.lines, b.references(c.Argv()...)) }

// AddNotify appends a command that also gets keepalived's four arguments: kind (INSTANCE or GROUP),
// name, the state that vipd passes to the hook, and priority.
func (b *batch) AddNotify(c commandLine, kind, name string, priority int) {
	call := b.references(c.Argv()...)
	if hint.Quote(name) != name {
		name = b.references(name)
	}
	b.lines = append(b.lines, fmt.Sprintf(`%s %s %s "$state" %d`, call, kind, name, priority))
	b.usesState = true
}

// references makes words positional parameters, and returns the shell code that expands them.
func (b *batch) references(words ...string) string {
	var code []string
	for _, word := range words {
		b.parameters = append(b.parameters, word)
		code = append(code, fmt.Sprintf(`"${%d}"`, len(b.parameters)))
	}
	return strings.Join(code, " ")
}

// Argv returns the hook. Its exit status is that of the last command.
func (b *batch) Argv() []string {
	code := b.takeCode()
	if b.usesState { // vipd appends INSTANCE, a name, the state and a priority
		code = fmt.Sprintf("state=${%d}; %s", len(b.parameters)+3, code)
	}
	return b.shell(code)
}

// takeCode returns the shell code for the commands that were added since its last call.
func (b *batch) takeCode() string {
	lines := b.lines
	b.lines = nil
	switch len(lines) {
	case 0:
		return "true"
	case 1:
		return lines[0]
	}
	return strings.Join(lines, " & ") + "; status=$?; wait; exit $status"
}

func (b *batch) shell(code string) []string {
	return slices.Concat([]string{"/bin/sh", "-c", code, "sh"}, b.parameters)
}

// ifExists returns a hook that runs some commands as a [batch] while a file exists, and others while it does not.
func ifExists(file string, then, otherwise []commandLine) []string {
	var b batch
	branch := func(commands []commandLine) string {
		for _, c := range commands {
			b.Add(c)
		}
		return b.takeCode()
	}
	first := branch(then)
	second := branch(otherwise)
	return b.shell(fmt.Sprintf("if [ -e %s ]; then %s; else %s; fi", hint.Quote(file), first, second))
}
