package keepalived

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/keepalived/syntax"
)

// Input is a file that was read.
type Input struct {
	Name string
	Data []byte
}

// A Reader returns the files that a pattern matches, sorted by name; none if there are none. See
// [Files].
type Reader func(pattern string) ([]Input, error)

// Open reads a file, which may be a pipe. It reads no more than is needed to refuse a file that is
// too large.
func Open(name string) (Input, error) { return open(name, syntax.MaxSize) }

func open(name string, limit int) (Input, error) {
	f, err := os.Open(name)
	if err != nil {
		return Input{}, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	return Input{Name: name, Data: data}, err
}

// Files is the [Reader] for the files of this machine. It omits what is not a regular file, such as a
// pipe that could block forever, and stops once the files are too large to be imported.
func Files(pattern string) ([]Input, error) {
	names, err := filepath.Glob(strings.ReplaceAll(pattern, "[!", "[^"))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", pattern, err)
	}
	if len(names) > syntax.MaxIncludes {
		return nil, fmt.Errorf("%s matches more than %d files", pattern, syntax.MaxIncludes)
	}
	hidden := func(name string) bool { return strings.HasPrefix(filepath.Base(name), ".") }
	var files []Input
	remaining := syntax.MaxSize
	for _, name := range names {
		if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() || (hidden(name) && !hidden(pattern)) {
			continue
		}
		in, err := open(name, remaining)
		if err != nil {
			return nil, err
		}
		files = append(files, in)
		remaining -= len(in.Data)
		if remaining < 0 {
			break // the parser refuses the last file
		}
	}
	return files, nil
}

// includer finds the included files of each host, and notices when they may be those of another host.
type includer struct {
	read    Reader
	hosts   []*host
	local   map[string]bool  // files that were read at their absolute path on this machine
	readFor map[string]*host // the first host that included each file
}

func newIncluder(hosts []*host, read Reader) *includer {
	return &includer{read: read, hosts: hosts, local: make(map[string]bool), readFor: make(map[string]*host)}
}

// reader returns the function that reads includes for a host. A directory with the configuration of one
// host only stands for that host's /etc/keepalived.
func (r *includer) reader(h *host) func(from, pattern string) ([]syntax.File, error) {
	directory := filepath.Dir(h.file)
	own := !slices.ContainsFunc(r.hosts, func(other *host) bool { return other != h && filepath.Dir(other.file) == directory })
	return func(from, pattern string) ([]syntax.File, error) {
		if !filepath.IsAbs(pattern) {
			return r.glob(filepath.Dir(from), pattern)
		}
		if relative, ok := strings.CutPrefix(pattern, syntax.ConfigDir+"/"); ok && own {
			if files, err := r.glob(directory, relative); err != nil || len(files) > 0 {
				return files, err
			}
		}
		files, err := r.glob("", pattern)
		for _, f := range files {
			r.local[f.Name] = true
		}
		return files, err
	}
}

// glob reads the files that a pattern matches in a directory, whose name is no pattern.
func (r *includer) glob(directory, pattern string) ([]syntax.File, error) {
	if r.read == nil {
		return nil, nil
	}
	found, err := r.read(filepath.Join(literal(directory), pattern))
	var files []syntax.File
	for _, in := range found {
		files = append(files, syntax.File(in))
	}
	return files, err
}

// literal returns the pattern that matches only this path.
func literal(path string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(path)
}

// script returns the text of a file that has this path on the host: the copy beside the host's configuration, or
// else the file of this machine. It returns "" if there is none.
func (r *includer) script(h *host, path string) string {
	directory := filepath.Dir(h.file)
	relative := strings.TrimPrefix(path, syntax.ConfigDir+"/")
	for _, name := range []string{filepath.Join(directory, relative), filepath.Join(directory, filepath.Base(path)), path} {
		if found, err := r.glob("", literal(name)); err == nil && len(found) == 1 {
			return string(found[0].Data)
		}
	}
	return ""
}

// judge sets the fate of an include line, given the files that it matched.
func (r *includer) judge(h *host, line *statement, files []string) {
	const advice = "copy each host's " + syntax.ConfigDir + " into a directory named after the host, and import again"
	if len(files) == 0 {
		line.dropped("it matches no file here: if it does on the host, %s", advice).review()
	}
	for _, name := range files {
		if r.readFor[name] == nil {
			r.readFor[name] = h
		}
		switch {
		case r.local[name] && len(r.hosts) > 1:
			line.changed("read from this machine, not from the host: if the hosts' files differ, %s", advice).review()
		case r.local[name]:
			line.changed("read from this machine")
		case r.readFor[name] != h:
			line.changed("the same files were read for %s: if the hosts' files differ, %s", r.readFor[name].name, advice).review()
		}
	}
	line.taken("read")
}
