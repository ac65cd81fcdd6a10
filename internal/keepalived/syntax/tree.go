package syntax

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/vipd/vipd/internal/hint"
)

// The limits apply to one host's configuration with all that it includes.
const (
	MaxSize       = 1 << 20 // bytes
	MaxStatements = 50_000
	MaxIncludes   = 1000 // include lines, and files per pattern
	MaxDepth      = 8    // of braces, of includes, and of loops and multi-line variables
	MaxLine       = 1023 // bytes without the comment; keepalived's own limit
)

// File is a file that was read.
type File struct {
	Name string
	Data []byte
}

// Place is a position in a file. Line and Column count from 1; Column counts characters.
type Place struct {
	File         string
	Line, Column int
}

// Errorf returns an error about the place, with advice as its hint.
func (p Place) Errorf(advice, format string, args ...any) error {
	return hint.New(fmt.Sprintf("%s:%d:%d: ", p.File, p.Line, p.Column)+fmt.Sprintf(format, args...), advice)
}

// Statement is a keyword with its values, and the statements in its braces.
type Statement struct {
	At     Place
	Order  int      // among all statements and directives of the configuration
	Words  []string // without double quotes; at least one
	Raw    string   // the text, which keepalived splits by other rules if it is a command
	Secret bool     // the text may be part of a password
	Braces bool     // it has a block, which may be empty
	Block  []*Statement
}

// Kind says what a [Directive] is.
type Kind int

// The kinds of directives.
const (
	Variable     Kind = iota // a definition
	Loop                     // ~SEQ or ~LST
	Include                  // an include line
	OtherHost                // a line that an @ condition excludes
	Directory                // a use of ${_PWD}, for which [ConfigDir] was assumed
	Random                   // a use of ${_RANDOM}, for which the middle of its range was assumed
	ExtraBrace               // a } that closes nothing
	MissingBrace             // a block that the end of the file closes
	Suspect                  // something that keepalived reads, but not as its author is likely to have meant
)

// Directive is a line that affects how the configuration is read and is no statement.
type Directive struct {
	At     Place
	Order  int
	Kind   Kind
	Text   string   // short, and without values that could be secret
	Files  []string // what an Include has read
	Advice string   // for a Suspect, whose Text says what is wrong
}

// Config is the configuration of one host.
type Config struct {
	Statements []*Statement
	Directives []Directive
	IDs        map[string]Place // the host names in @ conditions, each with its first use
}

// Blame adds the first suspect to an error about the configuration, because it is a likely cause.
func (c *Config) Blame(err error) error {
	i := slices.IndexFunc(c.Directives, func(d Directive) bool { return d.Kind == Suspect })
	if err == nil || i < 0 {
		return err
	}
	d := c.Directives[i]
	return d.At.Errorf(d.Advice+"; if the error remains: "+hint.Of(err), "%s, which may be the cause of this: %v", d.Text, err)
}

// Options say for which host to read a configuration.
type Options struct {
	// ID is the name that @ conditions compare with: the host name up to its first dot, or keepalived's --config-id.
	ID string
	// Include returns the files that a pattern in the file named from matches, sorted by name. The
	// pattern has no braces.
	Include func(from, pattern string) ([]File, error)
}

// parser holds the state of one Parse.
type parser struct {
	Options
	config    Config
	open      []*Statement // the blocks that are not closed yet; the first is the whole file
	needBrace *Statement   // a statement that must be followed by {
	variables map[string]string
	count     int // of statements and directives
	size      int // of the files
	work      int // bytes that substitutions have produced
	includes  int
	fileDepth int
}

// Parse reads the configuration that begins in file.
func Parse(file File, o Options) (*Config, error) {
	p := &parser{
		Options: o, config: Config{IDs: make(map[string]Place)}, open: []*Statement{{}},
		variables: map[string]string{"_HASH": "#", "_BANG": "!", "_INSTANCE": o.ID},
	}
	if err := p.file(file); err != nil {
		return nil, p.config.Blame(err)
	}
	if err := p.closeAll(); err != nil {
		return nil, p.config.Blame(err)
	}
	p.config.Statements = p.open[0].Block
	return &p.config, nil
}

// isSection reports whether a keyword begins a block at the top level only.
func isSection(keyword string) bool {
	return slices.Contains([]string{"global_defs", "vrrp_instance", "vrrp_sync_group", "vrrp_script", "vrrp_track_process", "virtual_server"}, keyword)
}

// isList reports whether a keyword begins a list that the import depends on.
func isList(keyword string) bool {
	return slices.Contains([]string{
		"virtual_ipaddress", "virtual_ipaddress_excluded", "virtual_routes", "virtual_rules",
		"unicast_peer", "track_script", "track_interface", "track_process",
	}, keyword)
}

// statements adds a line whose directives have been applied. A brace outside double quotes ends a
// statement even within a word.
func (p *parser) statements(at Place, line string) error {
	secret := false
	for line != "" {
		end := max(indexUnquoted(line, "{}"), 0)
		switch {
		case line[0] == '{' || line[0] == '}':
			end = 1
		case end == 0:
			end = len(line)
		}
		piece := strings.Trim(line[:end], blanks)
		secret = secret || isPassword(piece)
		if err := p.piece(at, piece, secret); err != nil {
			return err
		}
		rest := strings.TrimLeft(line[end:], blanks)
		at.Column += utf8.RuneCountInString(line[:len(line)-len(rest)])
		line = rest
	}
	return nil
}

func isPassword(text string) bool { return strings.Contains(text, "auth_pass") }

// piece adds a brace or a statement.
func (p *parser) piece(at Place, text string, secret bool) error {
	if s := p.needBrace; s != nil && text != "{" {
		if err := errors.Join(p.piece(at, "{", false), p.suspect(s.At, "write { after it", "%s has no opening brace", s.Words[0])); err != nil {
			return err
		}
	}
	p.needBrace = nil
	parent := p.open[len(p.open)-1]
	switch {
	case text == "{" && secret: // keepalived ignores it
	case text == "{" && len(parent.Block) == 0:
		return p.suspect(at, "write a keyword before the {", "this { belongs to no keyword")
	case text == "{" && len(p.open) > MaxDepth:
		return at.Errorf("close the braces before it", "the braces are nested more than %d deep", MaxDepth)
	case text == "{":
		p.open = append(p.open, parent.Block[len(parent.Block)-1])
		p.open[len(p.open)-1].Braces = true
	case text == "}" && len(p.open) == 1:
		return p.note(Directive{At: at, Kind: ExtraBrace, Text: "}"})
	case text == "}":
		p.open = p.open[:len(p.open)-1]
	default:
		return p.add(parent, &Statement{At: at, Words: words(text), Raw: text, Secret: secret})
	}
	return nil
}

func (p *parser) add(parent, s *Statement) (err error) {
	if len(s.Words) == 0 {
		return nil
	}
	if isSection(s.Words[0]) && len(p.open) > 1 {
		return parent.At.Errorf("write the missing }, or move that block to the top level",
			"the braces of %q are not closed before %s in line %d", parent.Words[0], s.Words[0], s.At.Line)
	}
	if isSection(s.Words[0]) || isList(s.Words[0]) {
		p.needBrace = s
	}
	parent.Block = append(parent.Block, s)
	s.Order, err = p.next(s.At)
	return err
}

func (p *parser) note(d Directive) (err error) {
	d.Order, err = p.next(d.At)
	p.config.Directives = append(p.config.Directives, d)
	return err
}

// suspect notes a mistake that keepalived reads past.
func (p *parser) suspect(at Place, advice, format string, args ...any) error {
	return p.note(Directive{At: at, Kind: Suspect, Text: fmt.Sprintf(format, args...), Advice: advice})
}

// next counts a statement or directive.
func (p *parser) next(at Place) (int, error) {
	p.count++
	if p.count > MaxStatements {
		return 0, at.Errorf("is this the right file?", "the configuration has more than %d statements", MaxStatements)
	}
	return p.count, nil
}

// closeAll accepts missing last braces, as keepalived does.
func (p *parser) closeAll() error {
	if s := p.needBrace; s != nil {
		return s.At.Errorf("write { after it", "%s has no opening brace", s.Words[0])
	}
	for _, s := range p.open[1:] {
		if err := p.note(Directive{At: s.At, Kind: MissingBrace, Text: s.Words[0] + " {"}); err != nil {
			return err
		}
	}
	return nil
}
