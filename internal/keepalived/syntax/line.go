package syntax

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	utf "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/vipd/vipd/internal/hint"
)

const blanks = " \t\v\f"

// multiLine matches the first line of a definition that continues on the next line.
var multiLine = regexp.MustCompile(`^(?:@\S+\s+)*\$[A-Za-z_]\w*=.*\\$`)

// file reads the lines of a file.
func (p *parser) file(f File) error {
	at := Place{File: f.Name, Line: 1, Column: 1}
	p.size += len(f.Data)
	if p.size > MaxSize {
		return at.Errorf("is this the right file?", "the configuration is larger than %d KiB", MaxSize>>10)
	}
	text, _, _ := transform.String(utf.BOMOverride(transform.Nop), string(f.Data)) // what it cannot decode becomes U+FFFD
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	var start Place     // of the line, or of the first line of a definition
	var joined []string // the lines of a multi-line definition so far
	for raw := range strings.SplitSeq(text+"\n", "\n") {
		line, err := p.clean(at, raw)
		if err != nil {
			return err
		}
		if joined == nil {
			start = at
			start.Column += len(raw) - len(strings.TrimLeft(raw, blanks))
		}
		at.Line++
		continues := strings.HasSuffix(line, `\`) || (line == "" && raw != "")
		if (joined != nil && continues) || multiLine.MatchString(line) {
			joined = append(joined, strings.TrimRight(strings.TrimSuffix(line, `\`), blanks))
			continue
		}
		if err := p.line(start, strings.Join(append(joined, line), "\n"), 0); err != nil {
			return err
		}
		joined = nil
	}
	return nil
}

// clean returns a line without its comment and the blanks around it, as UTF-8. It notes what cannot mean what
// its author sees.
func (p *parser) clean(at Place, raw string) (string, error) {
	line, end, openQuote := stripComment(raw)
	if len(line) > MaxLine {
		return "", p.suspect(at, "split the line, or move the command into a script", "keepalived ignores the line, because it is longer than %d bytes", MaxLine)
	}
	code := raw[:end]
	if i := strings.Index(code, "auth_pass "); i >= 0 {
		code = code[:i]
		openQuote = -1 // a password may contain anything
	}
	for _, m := range remark.FindAllStringIndex(code, -1) {
		if strings.Count(code[:m[0]], `"`)%2 == 0 {
			code = code[:m[0]]
			openQuote = -1
			break
		}
	}
	err := p.checkCharacters(at, code)
	if openQuote >= 0 && err == nil {
		at.Column += utf8.RuneCountInString(raw[:openQuote])
		err = p.suspect(at, "close the quotes on the same line", "the quotes that open here are not closed")
	}
	return strings.ToValidUTF8(line, "\uFFFD"), err
}

// remark matches the start of a remark after //. To keepalived it is surplus words, which most keywords ignore.
var remark = regexp.MustCompile(`(?:^|[ \t{}])//`)

// stripComment removes what follows a # or ! outside double quotes; a backslash escapes both. end is
// where the comment begins in raw, and openQuote the offset of an unclosed quote or -1.
func stripComment(raw string) (line string, end, openQuote int) {
	var kept []byte
	openQuote = -1
	for ; end < len(raw) && (openQuote >= 0 || (raw[end] != '#' && raw[end] != '!')); end++ {
		switch c := raw[end]; {
		case c == '\\' && end+1 < len(raw):
			end++
			if openQuote >= 0 || (raw[end] != '#' && raw[end] != '!') {
				kept = append(kept, c)
			}
		case c == '"' && openQuote >= 0:
			openQuote = -1
		case c == '"':
			openQuote = end
		}
		kept = append(kept, raw[end])
	}
	line = strings.Trim(string(kept), blanks)
	if end < len(raw) && strings.HasSuffix(raw, `\`) {
		line += `\` // a definition continues after a comment, too
	}
	return line, end, openQuote
}

// checkCharacters refuses what is not text and the marks of templates. It notes the first character that only
// looks like ASCII: keepalived reads it as part of a word.
func (p *parser) checkCharacters(at Place, code string) error {
	quoted := false
	for i, c := range code {
		quoted = quoted != (c == '"')
		ascii, lookalike := hint.Lookalike(c)
		switch rest := code[i:]; {
		case !quoted && (strings.HasPrefix(rest, "{{") || strings.HasPrefix(rest, "{%") || strings.HasPrefix(rest, "<%")):
			return at.Errorf("run vipd import on the rendered files, as they are on the hosts", "this is a template")
		case c == 0:
			return at.Errorf("save the file as UTF-8", "a zero byte is not text")
		case c == utf8.RuneError:
			return p.suspect(at, "save the file as UTF-8", "this is not UTF-8 text")
		case !strings.ContainsRune(blanks, c) && unicode.IsControl(c), c == '\u2028', c == '\u2029', c == '\uFFFE', c == '\uFFFF':
			return p.suspect(at, "delete the character", "the control character U+%04X is not text", c)
		case c > unicode.MaxASCII && (unicode.IsSpace(c) || unicode.Is(unicode.Cf, c)):
			return p.suspect(at, "type a plain space there", "U+%04X looks like a space (or like nothing) but is another character", c)
		case lookalike && !quoted:
			return p.suspect(at, "type "+string(ascii)+" there", "%c (U+%04X) looks like %c but is another character", c, c, ascii)
		}
		at.Column++
	}
	return nil
}

// indexUnquoted returns the offset of the first of chars outside double quotes, or -1.
func indexUnquoted(text, chars string) int {
	quoted := false
	return strings.IndexFunc(text, func(c rune) bool {
		quoted = quoted != (c == '"')
		return !quoted && strings.ContainsRune(chars, c)
	})
}

// words splits a statement at blanks. Double quotes delimit a word; single quotes and backslashes are
// ordinary characters.
func words(text string) []string {
	var all []string
	for i, part := range strings.Split(text, `"`) {
		if i%2 == 1 {
			all = append(all, part)
		} else {
			all = append(all, strings.FieldsFunc(part, func(c rune) bool { return strings.ContainsRune(blanks, c) })...)
		}
	}
	return all
}
