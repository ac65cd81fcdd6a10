package keepalived

import (
	"regexp"
	"strings"
)

// maxCommand limits a command with its variables expanded, in bytes.
const maxCommand = 4 << 10

// pipelines splits a line at ; && and ||, and each part at |, except within quotes and command substitutions. It
// drops a comment.
func pipelines(line string) (all [][]string) {
	var stages []string
	var quote byte
	start := 0
	depth := 0
	line += "\n"
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case c == '\\' && quote != '\'':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"' || c == '\'' || c == '`':
			quote = c
		case c == '(' && (depth > 0 || (i > 0 && line[i-1] == '$')):
			depth++
		case c == ')' && depth > 0:
			depth--
		case depth > 0:
		case c == '#' && (i == 0 || line[i-1] == ' ' || line[i-1] == '\t'):
			return append(all, append(stages, line[start:i]))
		case c == '|' && line[i+1] != '|' && (i == 0 || line[i-1] != '|'):
			stages = append(stages, line[start:i])
			start = i + 1
		case c == ';', c == '\n', c == '|', c == '&' && line[i+1] == '&':
			all = append(all, append(stages, line[start:i]))
			stages = nil
			start = i + 1
		}
	}
	return append(all, append(stages, line[start:])) // after an unclosed quote
}

// variables maps names to the text that was last assigned to them.
type variables map[string]string

// lead matches what may stand before a command: keywords, the pattern of a case, the head of a function.
const lead = `^(?:[\s&!{(]|(?:if|then|else|elif|do|while|until|exec|export|local|readonly|declare(?: -\w+)?)\s|["'\w*|]+\)|(?:function\s+)?\w+\s*\(\))*`

var (
	ownDirectory = regexp.MustCompile(`\$\{(?:0|BASH_SOURCE(?:\[0\])?)%/\*\}|(?:\$\(|` + "`" + `)dirname [^)` + "`" +
		`]*(?:0|BASH_SOURCE)[^)` + "`" + `]*[)` + "`" + `]`)
	reference    = regexp.MustCompile(`\$\{(\w+)(?:\[[@*]\]|:?[-=]([^}]*))?\}|\$(\w+)`)
	assignment   = regexp.MustCompile(lead + `(?:(\w+)=|for\s+(\w+)\s+in\s|read\s+(?:-r\s+)?(\w+)[^<]*<)(.*)`)
	shellLiteral = regexp.MustCompile(`^(?:"[^"]*"|'[^']*'|\([^)]*\)|[^\s"'])*\s*$`)
	substitution = regexp.MustCompile("\\$\\([^)]*\\)|`[^`]*`")
	message      = regexp.MustCompile(`(?i)` + lead + `(?:\S*/)?(?:echo|printf?|logger|mailx?|mutt|sendmail|wall|curl|wget|die|warn\w*|info|error|debug|msg|` +
		`usage|help|(?:\w*_)?log(?:_?\w*)?|(?:report|notify|send|alert)\w*)(?:[\s(]|\.(?:info|warn|error|debug)|$)`)
)

// expand replaces the variables that are known, and the usual expressions for the script's directory.
func (v variables) expand(text, dir string) string {
	text = ownDirectory.ReplaceAllLiteralString(text[:min(len(text), maxCommand)], dir)
	room := maxCommand
	return reference.ReplaceAllStringFunc(text, func(ref string) string {
		m := reference.FindStringSubmatch(ref)
		value, known := v[m[1]+m[3]]
		if !known {
			value = m[2]
		}
		room -= len(value)
		if room < 0 || (!known && value == "") {
			return ref
		}
		return value
	})
}

// assign records an assignment. It reports whether the pipeline does nothing else.
func (v variables) assign(stages []string) bool {
	m := assignment.FindStringSubmatch(strings.Join(stages, "|"))
	if m == nil {
		return false
	}
	v[m[1]+m[2]+m[3]] = strings.NewReplacer(`"`, "", "'", "").Replace(strings.TrimSpace(m[4]))
	runsCommand := strings.Contains(m[4], "$(") || strings.Contains(m[4], "`")
	return m[3] == "" && !runsCommand && (m[2] != "" || shellLiteral.MatchString(m[4]))
}

// withoutMessages joins the stages of a pipeline. Of a command that only prints or sends text, it keeps the program,
// which may be a script, and the command substitutions.
func withoutMessages(stages []string) string {
	var kept []string
	for _, stage := range stages {
		if program := message.FindString(stage); program != "" {
			stage = program + " " + strings.Join(substitution.FindAllString(stage, -1), " ")
		}
		kept = append(kept, stage)
	}
	return strings.Join(kept, " | ")
}

// wordsOf splits a command into words, without the marks of quoting and of patterns such as `[k]eepalived`.
func wordsOf(text string) []string {
	text = strings.NewReplacer("[", "", "]", "", `\<`, " ", `\>`, " ", `\b`, " ", `\`, "").Replace(text)
	return strings.FieldsFunc(text, func(c rune) bool { return c <= ' ' || strings.ContainsRune("\"'`(){}|<>,;&=$^", c) })
}
