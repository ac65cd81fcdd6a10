package keepalived

import (
	"errors"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/vipd/vipd/health"
)

// This file turns the script and notify lines of a keepalived.conf into argument lists.
//
// keepalived 2 splits such a line twice: into the keyword, the command and further words, and then the
// command into its arguments. It starts the program without a shell, so $, ; and | are plain text. This
// package keeps it so: where vipd needs a shell, the words are its positional parameters, never its code.

// commandLine is the value of a script or notify line.
type commandLine struct {
	// Words are the program and its arguments; at least one.
	Words []string
	// Extra are the words after the command. For notify they are the user and the group; after script
	// keepalived ignores them.
	Extra []string
	// Ambiguous says that keepalived 2.3.2 and later pass other arguments, because they resolve
	// backslashes once and earlier versions twice. Words are those of the earlier versions.
	Ambiguous bool
}

// parseCommand reads a whole line, including its keyword. If keepalived would not run the command, the error
// says why.
func parseCommand(line string) (commandLine, error) {
	c, err := parse(line, true)
	later, laterErr := parse(line, false)
	if err != nil {
		return later, laterErr
	}
	c.Ambiguous = !slices.Equal(c.Words, later.Words)
	return c, nil
}

func parse(line string, unescapeTwice bool) (commandLine, error) {
	outer, err := splitWords(line, unescapeTwice)
	if err != nil {
		return commandLine{}, err
	}
	var words []string
	if len(outer) > 1 {
		words, err = splitWords(outer[1], true)
	}
	switch {
	case err != nil:
		return commandLine{}, err
	case len(words) == 0 || words[0] == "":
		return commandLine{}, errors.New("it names no program")
	case slices.ContainsFunc(words, func(word string) bool { return !utf8.ValidString(word) }):
		return commandLine{}, errors.New("an escape sequence in it is not UTF-8 text")
	case strings.IndexAny(words[0], "“”„‘’") == 0:
		return commandLine{}, errors.New("its quotes are typographic ones, and keepalived finds no program " + words[0])
	case onlyInShell.MatchString(words[0]):
		return commandLine{}, errors.New("it begins with shell syntax, and keepalived 2 finds no program " + words[0])
	}
	return commandLine{Words: words, Extra: outer[2:]}, nil
}

var (
	// onlyInShell matches a first word that is not the name of a program.
	onlyInShell = regexp.MustCompile(`^(?:if|for|while|until|case|exit|exec|eval|cd|source|export|set|command|type|[.:!<]|\[\[|[-({$` + "`" + `].*|[^/]*=.*)$`)
	// shellSyntax matches an argument whose author probably expected a shell.
	shellSyntax = regexp.MustCompile("^(?:&&?|\\|\\|?|;|[12&]?>.*|<.*|\\$[({A-Za-z].*|`.*)$|(?:;|\\||&&)$|^(?:\\||&&|-.*\\|)")
	shells      = regexp.MustCompile(`^(?:ba|da|z|k)?sh$`)
)

// Argv returns the command for vipd, which needs an absolute path. keepalived searches a bare name in
// PATH, and resolves a relative path from the root directory.
func (c commandLine) Argv() []string {
	switch program := c.Words[0]; {
	case strings.HasPrefix(program, "</"): // keepalived's test whether a file can be opened; bash adds /dev/tcp
		return []string{"/bin/bash", "-c", `exec <"$1"`, "bash", program[1:]}
	case !strings.Contains(program, "/"):
		return append([]string{"/usr/bin/env"}, c.Words...)
	case !path.IsAbs(program):
		return append([]string{path.Join("/", program)}, c.Words[1:]...)
	}
	return c.Words
}

// Negated returns Argv for a command that succeeds when c fails, and the reverse.
func (c commandLine) Negated() []string { return health.Negate(c.Argv()) }

// ShellSyntax returns the first argument that only a shell would interpret; "" if there is none, or if
// the program is a shell.
func (c commandLine) ShellSyntax() string {
	i := slices.IndexFunc(c.Words[1:], shellSyntax.MatchString)
	if i < 0 || (shells.MatchString(path.Base(c.Words[0])) && len(c.Words) == 3) {
		return ""
	}
	return c.Words[1+i]
}
