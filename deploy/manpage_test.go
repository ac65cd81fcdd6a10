package deploy

import (
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// To regenerate the pages after a change of the manual: go test ./deploy -run ManualPage -update
func TestTheManualPagesAreTheManual(t *testing.T) {
	testkit.Golden(t, "vipd.yaml.5", manualPage(configurationBegin, testkit.Read(t, "../docs/configuration.md"), configurationEnd))
	testkit.Golden(t, "vipd.8", manualPage(commandsBegin, testkit.Read(t, "../docs/commands.md"), commandsEnd))
}

// What stands before and after the text of each page.
const (
	configurationBegin = `.\" Made from docs/configuration.md: go test ./deploy -run ManualPage -update
.TH VIPD.YAML 5 "" "vipd" "File Formats"
.nh
.ad l
.SH NAME
vipd.yaml \- the configuration of vipd
.SH DESCRIPTION
`
	configurationEnd = `.SH SEE ALSO
.BR vipd (8),
/usr/share/doc/vipd/docs/operations.md
`
	commandsBegin = `.\" Made from docs/commands.md: go test ./deploy -run ManualPage -update
.TH VIPD 8 "" "vipd" "System Administration"
.nh
.ad l
.SH NAME
vipd \- keeps a virtual IP (VIP) on one of several hosts, and runs your service there
.SH SYNOPSIS
.B vipd
[\fB\-\-config\fR \fIFILE\fR] \fICOMMAND\fR [\fIARGUMENTS\fR]
.SH DESCRIPTION
`
	commandsEnd = `.SH EXIT STATUS
0: success. 1: failure, or \fBdoctor\fR found a problem. 2: invalid command or configuration.
3: there is no leader now. 78: \fBrun\fR cannot start until you fix the reported problem.
.SH FILES
.TP
.I /etc/vipd/vipd.yaml
the configuration; an example is in /usr/share/doc/vipd/examples
.TP
.I /var/lib/vipd
this host's cluster state and keys
.TP
.I /run/vipd/vipd.sock
the daemon's control socket;
.I /run/vipd/vipd+NAME.sock
for the group NAME
.SH SEE ALSO
.BR vipd.yaml (5),
/usr/share/doc/vipd/docs/troubleshooting.md,
.BR systemctl (1),
.BR journalctl (1)
`
)

// manualPage turns a document in Markdown into a page for man(1), in the macros of man(7).
func manualPage(begin, document, end string) string {
	var b strings.Builder
	var header []string // of the table around the line
	code := false
	for line := range strings.Lines(document) {
		line = strings.TrimSuffix(line, "\n")
		if !strings.HasPrefix(line, "|") {
			header = nil
		}
		switch mark, rest, _ := strings.Cut(line, " "); {
		case strings.HasPrefix(line, "```"):
			code = !code
			b.WriteString(map[bool]string{true: ".PP\n.in +4n\n.EX\n", false: ".EE\n.in\n"}[code])
		case code:
			b.WriteString(escape(line) + "\n")
		case line == "", mark == "#", strings.HasPrefix(line, "|---"):
		case mark == "##":
			b.WriteString(".SH " + strings.ToUpper(escape(rest)) + "\n")
		case mark == "###":
			b.WriteString(".SS " + escape(rest) + "\n")
		case mark == "-":
			b.WriteString(".IP \\(bu 2\n" + prose(rest) + "\n")
		case mark != "|":
			b.WriteString(".PP\n" + prose(line) + "\n")
		case header == nil:
			header = columns(line)
		default:
			b.WriteString(tableRow(header, columns(line)))
		}
	}
	afterHeading := regexp.MustCompile(`(?m)^(\.S[HS] .*\n)\.PP\n`)
	return afterHeading.ReplaceAllString(begin+b.String()+end, "$1")
}

// tableCell is the text between two bars of a table's row. A bar after a backslash belongs to it.
var tableCell = regexp.MustCompile(`(\\\||[^|])+`)

func columns(row string) []string {
	cells := tableCell.FindAllString(row, -1)
	for i := range cells {
		cells[i] = strings.ReplaceAll(strings.TrimSpace(cells[i]), `\|`, "|")
	}
	return cells
}

// tableRow returns a row as a paragraph: the first cell, and below it the others, each with the
// header of its column if a reader needs the header.
func tableRow(header, cells []string) string {
	begin := ".TP\n" + prose(cells[0]) + "\n"
	if header[0] == "" { // the first cells are sentences
		begin = ".IP \\(bu 2\n" + prose(cells[0]) + ":\n.br\n"
	}
	rest := make([]string, 0, len(cells))
	for i, cell := range cells[1:] {
		if name := header[i+1]; len(cells) > 2 && name != "meaning" {
			cell = name + ": " + cell
		}
		rest = append(rest, prose(cell))
	}
	return begin + strings.Join(rest, "\n.br\n") + "\n"
}

// escape returns text so that roff prints it as it is.
func escape(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "–", `\-`, "'", `\(aq`, "^", `\(ha`, "~", `\(ti`, "…", "...").Replace(text)
	if strings.HasPrefix(text, ".") {
		return `\&` + text
	}
	return text
}

var (
	link      = regexp.MustCompile(`\[([^]]+)\]\(([^)#]*)[^)]*\)`)
	backquote = regexp.MustCompile("`` ` ``")
	strong    = regexp.MustCompile("`([^`]+)`" + `|\*\*(.+?)\*\*`)
)

// prose returns a paragraph of Markdown in roff, each sentence in a line of its own.
func prose(text string) string {
	text = link.ReplaceAllStringFunc(text, func(whole string) string {
		parts := link.FindStringSubmatch(whole)
		if file := path.Base(parts[2]); parts[2] != "" && file != parts[1] {
			return parts[1] + " (" + file + ")"
		}
		return parts[1]
	})
	text = backquote.ReplaceAllString(escape(text), `\fB\(ga\fR`)
	text = strong.ReplaceAllString(text, `\fB$1$2\fR`)
	return strings.ReplaceAll(text, ". ", ".\n")
}
