package syntax

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// ConfigDir is where a host keeps its keepalived.conf.
const ConfigDir = "/etc/keepalived"

const (
	maxSubstitutions = 500         // in one line
	maxWork          = 8 * MaxSize // bytes of all intermediate lines
)

var (
	condition  = regexp.MustCompile(`^@(\^?)(\S*)[ \t]*`)
	definition = regexp.MustCompile(`(?s)^\$([A-Za-z_]\w*)=(.*)`)
	// Without braces, a name is replaced only before a blank, a comma, a ) or the end of the line.
	reference = regexp.MustCompile(`\$\{([A-Za-z_]\w*)\}|\$([A-Za-z_]\w*)(?:[ \t,)]|$)`)
	random    = regexp.MustCompile(`\$\{_RANDOM(?:[ \t]+(\d{1,9}))?(?:[ \t]+(\d{1,9}))?[ \t]*\}|\$_RANDOM\b`)
	volatile  = regexp.MustCompile(`\$\{?(_RANDOM|_ENV)\b`)
	include   = regexp.MustCompile(`^include[rmwba]?[ \t]+(.*)`)
)

// line applies the directives in a line until only statements are left. Variables are replaced one at
// a time, because a value may itself be a directive or refer to other variables.
func (p *parser) line(at Place, text string, depth int) error {
	if depth > MaxDepth {
		return at.Errorf("does a variable refer to itself?", "loops and multi-line variables are nested more than %d deep", MaxDepth)
	}
	substituted := false
	for range maxSubstitutions {
		text = strings.TrimLeft(text, blanks)
		if text == "" {
			return nil
		}
		p.work += max(len(text), 16)
		if p.work > maxWork {
			return at.Errorf("write the values out", "variables and loops make the configuration too large")
		}
		if m := condition.FindStringSubmatch(text); m != nil {
			text = text[len(m[0]):]
			if p.isThisHost(at, m[2]) != (m[1] == "") {
				keyword := text[:strings.IndexAny(text+" ", " \t=")]
				return p.note(Directive{At: at, Kind: OtherHost, Text: "@" + m[1] + m[2] + " " + keyword})
			}
			continue
		}
		if m := definition.FindStringSubmatch(text); m != nil {
			p.variables[m[1]] = strings.Trim(m[2], blanks+"\n")
			return p.note(Directive{At: at, Kind: Variable, Text: "$" + m[1]})
		}
		if strings.HasPrefix(text, "~SEQ") || strings.HasPrefix(text, "~LST") {
			return p.loop(at, text, depth)
		}
		next, found, err := p.substitute(at, text)
		switch {
		case err != nil:
			return err
		case !found && substituted:
			text, _, _ = stripComment(text)
			return p.expanded(at, text)
		case !found:
			return p.expanded(at, text)
		case strings.Contains(next, "\n"):
			return p.lines(at, next, depth+1)
		}
		text = next
		substituted = true
	}
	return at.Errorf("does a variable refer to itself?", "the line needs more than %d substitutions", maxSubstitutions)
}

func (p *parser) lines(at Place, text string, depth int) error {
	for line := range strings.SplitSeq(text, "\n") {
		if err := p.line(at, line, depth); err != nil {
			return err
		}
	}
	return nil
}

func (p *parser) isThisHost(at Place, id string) bool {
	if _, seen := p.config.IDs[id]; !seen {
		p.config.IDs[id] = at
	}
	return id == p.ID
}

// substitute replaces the first defined variable in text. A multi-line variable counts only at the end.
func (p *parser) substitute(at Place, text string) (result string, found bool, err error) {
	for _, m := range reference.FindAllStringSubmatchIndex(text, -1) {
		start := m[0]
		end := m[1]
		if m[4] >= 0 {
			end = m[5]
		}
		name := strings.Trim(text[start:end], "${}")
		value, defined := p.variables[name]
		if name == "_PWD" && !defined {
			value = ConfigDir
			defined = true
			err = p.note(Directive{At: at, Kind: Directory, Text: "${_PWD}"})
		}
		if !defined || (strings.Contains(value, "\n") && end < len(text)) {
			continue
		}
		result = text[:start] + value + text[end:]
		if first, _, _ := strings.Cut(result, "\n"); len(first) > MaxLine {
			err = at.Errorf("write the values out", "variables make the line longer than the %d bytes that keepalived reads", MaxLine)
		}
		return result, true, err
	}
	return p.substituteRandom(at, text)
}

// substituteRandom replaces the first ${_RANDOM MIN MAX} by the middle of its range, so that all hosts agree.
func (p *parser) substituteRandom(at Place, text string) (result string, found bool, err error) {
	m := random.FindStringSubmatch(text)
	if m == nil {
		return text, false, nil
	}
	low, _ := strconv.Atoi(cmp.Or(m[1], "0"))
	high, _ := strconv.Atoi(cmp.Or(m[2], "32767"))
	return strings.Replace(text, m[0], strconv.Itoa((low+high)/2), 1), true, p.note(Directive{At: at, Kind: Random, Text: "${_RANDOM}"})
}

// expanded reads a line in which no variable is left to replace.
func (p *parser) expanded(at Place, text string) error {
	if m := volatile.FindStringSubmatch(text); m != nil {
		return at.Errorf("write the value that it has on this host", "the value of $%s is not in the file", m[1])
	}
	if i := indexUnquoted(text, "{"); i > 0 && text[i-1] == '$' && !isPassword(text) {
		return at.Errorf("define it above this line as $NAME=value, or import the rendered file if this is a template",
			"the line uses a variable that is not defined")
	}
	if m := include.FindStringSubmatch(text); m != nil {
		return p.include(at, m[1])
	}
	return p.statements(at, text)
}

func (p *parser) include(at Place, pattern string) error {
	patterns := expandBraces(pattern)
	p.includes += len(patterns)
	if p.includes > MaxIncludes {
		return at.Errorf("does the file include itself?", "the configuration has more than %d includes", MaxIncludes)
	}
	if p.fileDepth == MaxDepth {
		return at.Errorf("does the file include itself?", "the includes are nested more than %d deep", MaxDepth)
	}
	p.fileDepth++
	defer func() { p.fileDepth-- }()
	for _, pattern := range patterns {
		files, err := p.Include(at.File, pattern)
		if err != nil {
			return at.Errorf("copy the included files from the host as well", "%v", err)
		}
		d := Directive{At: at, Kind: Include, Text: "include " + pattern}
		for _, f := range files {
			d.Files = append(d.Files, f.Name)
		}
		if err := p.note(d); err != nil {
			return err
		}
		for _, f := range files {
			if err := p.file(f); err != nil {
				return err
			}
		}
	}
	return nil
}

var alternatives = regexp.MustCompile(`\{([^{}]*)\}`)

// expandBraces turns a{b,c} into ab and ac, as GLOB_BRACE of glob(3) does. It stops when there are more
// than MaxIncludes patterns.
func expandBraces(pattern string) []string {
	all := []string{pattern}
	i := 0
	for i < len(all) && len(all) <= MaxIncludes {
		m := alternatives.FindStringSubmatchIndex(all[i])
		if m == nil {
			i++
			continue
		}
		var expanded []string
		for choice := range strings.SplitSeq(all[i][m[2]:m[3]], ",") {
			expanded = append(expanded, all[i][:m[0]]+choice+all[i][m[1]:])
		}
		all = slices.Replace(all, i, i+1, expanded...)
	}
	return all
}
