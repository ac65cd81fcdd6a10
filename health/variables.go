package health

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/program"
)

// This file finds out which VIPD_ variables a script reads. Their values differ between groups, so a run of such a script
// counts only for the groups that would have given it the same values.
//
// It looks for the names in the arguments, in the program, and in the files that those run or include. In case of doubt,
// a script reads them all, which costs only its sharing.

const (
	variablePrefix = "VIPD_"

	// The limits of one scan.
	scanTimeout  = time.Second
	maxScanFiles = 64
	maxTextSize  = 1 << 20
)

var (
	variableName = regexp.MustCompile(variablePrefix + `[A-Z_]*`)
	commentLine  = regexp.MustCompile(`(?m)^\s*#.*`)
	fileName     = regexp.MustCompile(`/[\w./+@-]+`)
	// inclusion matches the text before a path if that makes a file without an execute bit run.
	inclusion = regexp.MustCompile(`(?:^|[\s;/])(?:\.|source|(?:ba|da)?sh|python[\d.]*|perl|ruby)\s[^;|&>]*$`)
)

// variables lists the beginnings of names.
type variables []string

func allVariables() variables { return variables{variablePrefix} }

// among returns the entries of an environment that v names.
func (v variables) among(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(entry string) bool {
		return !slices.ContainsFunc(v, func(name string) bool { return strings.HasPrefix(entry, name) })
	})
}

// mentions is what one file or command line refers to.
type mentions struct {
	variables variables
	files     []mentionedFile
	read      fs.FileInfo // of the file, when it was read
}

type mentionedFile struct {
	path     string
	included bool // it runs even if it is not executable
}

// variableScan remembers the files that it has read, until they change.
type variableScan struct {
	runs  program.Runner // a scan can hang on a dead file system, and no second one starts meanwhile
	known map[string]mentions
}

// readBy returns the variables that a command may read.
func (s *variableScan) readBy(ctx context.Context, argv []string) variables {
	ctx, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	found := make(chan variables, 1)
	if err := s.runs.Run(ctx, "", func(context.Context) error {
		found <- s.scan(argv)
		return nil
	}); err != nil {
		return allVariables()
	}
	return <-found
}

func (s *variableScan) scan(argv []string) variables {
	all := mentionsIn(strings.Join(argv, " "), "/")
	all.files = append(all.files, mentionedFile{argv[0], true})
	seen := make(map[string]mentions)
	defer func() { s.known = seen }()
	for i := 0; i < len(all.files); i++ {
		file := all.files[i]
		if _, done := seen[file.path]; done {
			continue
		}
		info, err := os.Stat(file.path)
		if errors.Is(err, fs.ErrPermission) && file.included {
			return allVariables()
		}
		if err != nil || !info.Mode().IsRegular() || info.Size() == 0 || (!file.included && info.Mode()&0o111 == 0) {
			continue
		}
		m := s.known[file.path]
		if !isUnchanged(m.read, info) {
			m, err = mentionsInFile(file.path, info)
		}
		if err != nil || len(seen) == maxScanFiles {
			return allVariables()
		}
		seen[file.path] = m
		all.variables = append(all.variables, m.variables...)
		all.files = append(all.files, m.files...)
	}
	return all.variables
}

func isUnchanged(before, now fs.FileInfo) bool {
	return before != nil && os.SameFile(before, now) && before.Size() == now.Size() && before.ModTime().Equal(now.ModTime())
}

func mentionsInFile(path string, info fs.FileInfo) (m mentions, err error) {
	file, err := os.Open(path)
	if err != nil {
		return m, err
	}
	defer file.Close()
	content := bufio.NewReader(file)
	if magic, _ := content.Peek(4); string(magic) == "\x7fELF" || info.Size() > maxTextSize {
		m.variables, err = variablesInBinary(content)
	} else {
		var text []byte
		text, err = io.ReadAll(content)
		m = mentionsIn(commentLine.ReplaceAllString(string(text), ""), filepath.Dir(path))
	}
	m.read = info
	return m, err
}

// mentionsIn examines the text of a script in dir. What stands before a path may be a variable for that directory.
func mentionsIn(text, dir string) mentions {
	m := mentions{variables: variableName.FindAllString(text, -1)}
	for line := range strings.Lines(text) {
		for _, at := range fileName.FindAllStringIndex(line, maxScanFiles) {
			path := filepath.Clean(line[at[0]:at[1]])
			included := inclusion.MatchString(line[:at[0]])
			m.files = append(m.files, mentionedFile{path, included}, mentionedFile{filepath.Join(dir, path), included})
		}
	}
	return m
}

// variablesInBinary returns all or none, since the strings of a program need not be separated.
func variablesInBinary(content *bufio.Reader) (variables, error) {
	for {
		switch _, err := content.ReadSlice(variablePrefix[0]); {
		case errors.Is(err, io.EOF):
			return nil, nil
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case err != nil:
			return nil, err
		}
		if rest, _ := content.Peek(len(variablePrefix) - 1); string(rest) == variablePrefix[1:] {
			return allVariables(), nil
		}
	}
}
