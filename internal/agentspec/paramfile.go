package agentspec

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"syscall"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/vipd/vipd/internal/hint"
)

// This file reads a params_file: lines of name=value with the secrets of an agent. No error repeats its content.

// maxSize is the maximum size of a file, in bytes.
const maxSize = 16 << 10

// Entry is one line. Its value is all that follows the first =.
type Entry struct {
	Name, Value string
	Line        int
}

var nameForm = regexp.MustCompile(`^[A-Za-z_][\w-]*$`)

// ReadFile returns the entries of a file; none if path is empty.
func ReadFile(path string) (entries []Entry, err error) {
	if path == "" {
		return nil, nil
	}
	text, err := readRegular(path)
	if err != nil {
		return nil, hint.Add(err, "write name=value lines there, in a file that only vipd's user can read")
	}
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		name, value, assigns := strings.Cut(line, "=")
		if !assigns || !nameForm.MatchString(name) {
			return nil, hint.New(fmt.Sprintf("line %d of %q is not name=value", i+1, path), "write, for example, password=SECRET, without spaces around =")
		}
		entries = append(entries, Entry{name, value, i + 1})
	}
	return entries, nil
}

// readRegular returns the content of a regular file of at most [maxSize] bytes. Anything else could block the daemon,
// or fill its memory.
func readRegular(path string) (string, error) {
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a FIFO would block
	if err != nil {
		return "", fmt.Errorf("%q cannot be read: %w", path, errors.Unwrap(err))
	}
	defer file.Close()
	if info, err := file.Stat(); err != nil || !info.Mode().IsRegular() || info.Size() > maxSize {
		return "", fmt.Errorf("%q is not a file of at most %d bytes", path, maxSize)
	}
	text, err := io.ReadAll(transform.NewReader(io.LimitReader(file, maxSize), unicode.BOMOverride(transform.Nop)))
	return string(text), err
}

// Unquoted returns the value without the double quotes around it, as the library of the fence agents does.
func (e Entry) Unquoted() string {
	if enclosed(e.Value, '"') {
		return e.Value[1 : len(e.Value)-1]
	}
	return e.Value
}

// Doubt names what a shell or a .env file would not count to the value; "" if there is nothing.
func (e Entry) Doubt() string {
	switch v := e.Value; {
	case enclosed(v, '"'):
		return ""
	case strings.TrimLeft(v, " \t") != v:
		return "the space after ="
	case strings.Contains(v, " #") || strings.Contains(v, "\t#"):
		return "the # and what follows it"
	case enclosed(v, '\''):
		return "the single quotes"
	}
	return ""
}

func enclosed(text string, quote byte) bool {
	return len(text) > 1 && text[0] == quote && text[len(text)-1] == quote
}
