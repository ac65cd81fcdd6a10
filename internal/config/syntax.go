package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// keepalivedBlock matches the first line of a block that only keepalived.conf(5) has.
var keepalivedBlock = regexp.MustCompile(`^\s*(global_defs|vrrp_instance|vrrp_sync_group|vrrp_script|virtual_server)\b.*\{`)

// parser turns the text of a file into a tree of values.
type parser struct{ *reader }

// tree parses the file into mappings, lists and scalars, with all aliases expanded.
func (p parser) tree(data []byte) (value, bool) {
	if len(data) > maxSize {
		p.refuseAt(position{1, 1}, "a configuration takes a few dozen lines; is this the right file?",
			"the file is larger than %d MiB", maxSize>>20)
		return value{}, false
	}
	if i := slices.IndexFunc(p.lines, keepalivedBlock.MatchString); i >= 0 {
		p.refuseAt(position{i + 1, 1}, "convert it with vipd import", "this is a keepalived configuration")
		return value{}, false
	}
	if !p.checkCharacters() {
		return value{}, false
	}
	loader, err := yaml.NewLoader(bytes.NewReader(data))
	if err != nil {
		p.syntax(err)
		return value{}, false
	}
	var document, second yaml.Node
	switch err := loader.Load(&document); {
	case errors.Is(err, io.EOF):
		p.refuseAt(position{1, 1}, "write at least node.address, vip.interface and vip.addresses", "the file is empty")
		return value{}, false
	case err != nil:
		p.syntax(err)
		return value{}, false
	}
	if err := loader.Load(&second); err == nil {
		p.refuseAt(place(&second), "keep one; move whatever follows --- or ... to a separate file",
			"a second document begins here, and a file holds one configuration")
	} else if !errors.Is(err, io.EOF) {
		p.syntax(err)
	}
	p.rejectTags(document.Content[0])
	root, ok := p.expand(document.Content[0])
	if !ok {
		return value{}, false
	}
	return value{node: root, at: place(root), key: place(root)}, true
}

func place(n *yaml.Node) position { return position{n.Line, n.Column} }

// syntax reports an error of the YAML parser.
func (p parser) syntax(err error) {
	e, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		p.refuseAt(position{1, 1}, "see https://yaml.org for the syntax", "%v", err)
		return
	}
	at := position{e.Mark.Line, e.Mark.Column}
	opened := position{e.ContextMark.Line, e.ContextMark.Column}
	unclosed := strings.Contains(e.ContextMsg, "a flow ") || strings.Contains(e.ContextMsg, "quoted scalar")
	if opened.line > 0 && opened.line < at.line && (unclosed || strings.Contains(e.ContextMsg, "simple key")) {
		at = opened // the opening's position is more helpful than the next line's
	}
	before, on := p.around(at)
	p.refuseAt(at, syntaxHint(e.Message, before, on), "not YAML: %s", syntaxMessage(e))
}

func syntaxMessage(e *yaml.LoadError) string {
	if strings.HasPrefix(e.Message, "unknown anchor") { // its name may be a password
		return "unknown anchor"
	}
	if e.ContextMsg == "" || strings.Contains(e.ContextMsg, "next token") {
		return e.Message
	}
	return e.Message + " " + e.ContextMsg
}

// syntaxHint guesses the usual cause of a parser message (scanner.go and
// parser.go of go.yaml.in/yaml/v4). before and on are the characters before and
// at the error.
func syntaxHint(message string, before, on rune) string {
	has := func(part string) bool { return strings.Contains(message, part) }
	switch {
	case on == '\t' || has("tab character"):
		return "indent with spaces; YAML does not allow tabs there"
	case before == '$' && on == '{':
		return noVariables
	case before == ']' || before == '}':
		return `text that begins with [ or { must be in quotes, for example "[fd00::4]:7600"`
	case on == '`':
		return "delete the ``` lines if you copied them from a web page; put other text that begins with ` in quotes"
	case has("cannot start any token"):
		return fmt.Sprintf("put text that begins with %c in quotes", on)
	case has("mapping values are not allowed"):
		return "put text with a colon before a space or at its end in quotes, or fix the indentation"
	case has("expected ':'"):
		return `write a colon and a space after the key, as in "detect: 500ms"`
	case has("expected ',' or"), has("expected node content"):
		return "close the bracket, and write one comma between two items"
	case has("unexpected end of stream"):
		return "close the quotes on the same line"
	case has("incompatible YAML"):
		return "leave the %YAML line out"
	case has("unknown escape"):
		return `write \\ for a backslash, or use single quotes`
	case has("unknown anchor"):
		return "define the anchor above this line, or put text that begins with * in quotes"
	}
	return "fix the indentation: keys of one mapping, and the dashes of one list, must line up"
}

// rejectTags rejects tags, with which a value could differ from what a reader sees.
func (p parser) rejectTags(n *yaml.Node) {
	if n.Style&yaml.TaggedStyle != 0 && n.Tag != mergeTag {
		p.refuseAt(place(n), "leave the tag out; text that begins with ! goes in quotes", "tags are not supported") // it may be a password
	}
	for _, child := range n.Content {
		p.rejectTags(child)
	}
}
