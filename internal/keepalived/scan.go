package keepalived

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/vipd/vipd/internal/diag"
)

// This file finds the commands in checks and hooks that worked only under keepalived.
//
// It reads text and runs nothing, so it is a heuristic. It knows the shell's variables, pipelines and sourced or
// called scripts, and treats other languages as lines of words. Findings name places, never a script's text, which
// may be secret.

// The limits of one scan.
const (
	MaxScriptSize = 1 << 20 // of a script, in bytes
	maxReads      = 300     // attempts to read a file
	maxFound      = 10
)

// ScriptFinding is a command that depends on keepalived.
type ScriptFinding struct {
	diag.Diagnostic
	Use diag.KeepalivedUse // zero if it concerns the prefix length
}

// ScriptHost is what a scan knows about the host that runs the scripts.
type ScriptHost struct {
	// Read returns the start of a regular file, given its absolute path; "" if there is none.
	Read func(path string) string
	VIPs []netip.Addr
	// Balances says that keepalived still runs for LVS, and that a check watches it.
	Balances bool
}

// Scan examines a command and the scripts that it runs. name is what findings call the command itself.
func (h ScriptHost) Scan(name string, argv []string) []ScriptFinding {
	s := scan{ScriptHost: h, variables: make(variables), seen: make(map[string]bool)}
	for i, word := range argv[1:] {
		s.variables[strconv.Itoa(i+1)] = word
	}
	if i := slices.Index(argv, "-c"); i > 0 && i+1 < len(argv) && interpreter.MatchString(argv[i-1]) {
		for n, word := range argv[min(i+3, len(argv)):] {
			s.variables[strconv.Itoa(n+1)] = word
		}
		argv = argv[i+1 : i+2]
	}
	s.line(name, "/", "exec "+strings.Join(argv, " "))
	return s.found[:min(len(s.found), maxFound)]
}

// LacksInterpreter reports whether the start of a program is text without a #! line. vipd gives such a file to the
// shell.
func LacksInterpreter(text string) bool {
	return text != "" && !strings.HasPrefix(text, "#!") && !strings.Contains(text, "\x00")
}

type scan struct {
	ScriptHost
	variables variables       // of all files, since a sourced one shares them
	seen      map[string]bool // the paths that were tried
	found     []ScriptFinding
}

func (s *scan) add(f ScriptFinding) {
	if len(s.found) < maxFound && !slices.Contains(s.found, f) {
		s.found = append(s.found, f)
	}
}

// file examines a script.
func (s *scan) file(name, text string) {
	for number, line := range commandsOf(text) {
		s.line(fmt.Sprintf("%s:%d", name, number), path.Dir(name), line)
	}
}

// line examines a line of a script in the directory dir.
func (s *scan) line(place, dir, line string) {
	for _, stages := range pipelines(line) {
		for i := range stages {
			stages[i] = s.variables.expand(stages[i], dir)
		}
		if s.variables.assign(stages) {
			continue
		}
		text := withoutMessages(stages)
		words := wordsOf(text)
		if use := useOf(words); use != 0 && (!s.Balances || use == diag.ReadsVRRPState) {
			s.add(ScriptFinding{diag.ScriptUsesKeepalived(place, use), use})
		}
		s.prefixes(place, text)
		for i, word := range words {
			s.follow(dir, word, i > 0 && (interpreter.MatchString(words[i-1]) || words[0] == "." || words[0] == "source"))
		}
	}
}

var (
	interpreter = regexp.MustCompile(`^(?:\.|source|exec|(?:.*/)?(?:(?:ba|da|a|k|z)?sh|python[\d.]*|perl|ruby))$`)
	withPrefix  = regexp.MustCompile(`(?:\d+(?:\.\d+){3}|[[:xdigit:]]*:[[:xdigit:]:]+)/\d+`)
	secondary   = regexp.MustCompile(`\bip\b.* a\w*\b.*\bsecondary\b`)
)

// prefixes finds the VIPs in a command that have a shorter prefix than vipd binds.
func (s *scan) prefixes(place, text string) {
	for _, word := range withPrefix.FindAllString(strings.ReplaceAll(text, `\`, ""), -1) {
		if p, err := netip.ParsePrefix(word); err == nil && !p.IsSingleIP() && slices.Contains(s.VIPs, p.Addr()) {
			s.add(ScriptFinding{Diagnostic: diag.ScriptExpectsPrefix(place, p)})
		}
	}
	if len(s.VIPs) > 0 && secondary.MatchString(text) {
		s.add(ScriptFinding{Diagnostic: diag.ScriptExpectsSecondary(place)})
	}
}

// follow examines the script that a word may name. A file without #! counts only if it is given to an interpreter.
func (s *scan) follow(dir, word string, interpreted bool) {
	var paths []string
	switch {
	case isKeepalived(word):
	case strings.Contains(word, "/"): // what stands before it may have been a variable for the script's directory
		paths = []string{path.Join("/", word), path.Join(dir, word), path.Join(dir, path.Base(word))}
	case interpreted || strings.HasSuffix(word, ".sh"):
		paths = []string{path.Join(dir, word), path.Join("/usr/local/sbin", word), path.Join("/usr/local/bin", word)}
	}
	for _, name := range paths {
		top, _, _ := strings.Cut(name[1:], "/")
		virtual := top == "proc" || top == "sys" || top == "dev"
		if s.seen[name] || len(s.seen) >= maxReads || virtual {
			continue
		}
		text := s.Read(name)
		isScript := strings.HasPrefix(text, "#!") || interpreted || strings.HasSuffix(name, ".sh")
		s.seen[name] = text == "" || isScript
		if text == "" {
			continue
		}
		if isScript && !strings.Contains(text, "\x00") {
			s.file(name, text)
		}
		return
	}
}
