package program

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/hint"
)

// Runnable checks, without starting it, that execve(2) would accept a program:
// the file, its mode, its file system and its #! interpreter. It may block on
// disk I/O. The error has a hint.
func Runnable(program string) error {
	info, err := os.Stat(program)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return hint.Add(fmt.Errorf("%q does not exist", program), missingHint(program))
	case err != nil:
		return hint.Add(fmt.Errorf("%q cannot be accessed: %w", program, errors.Unwrap(err)), "every directory in the path must be accessible")
	case !info.Mode().IsRegular():
		return hint.Add(fmt.Errorf("%q is not a file", program), "write the path of a program")
	case info.Mode().Perm()&0o111 == 0:
		return hint.Add(fmt.Errorf("%q is not executable", program), "chmod +x "+hint.Quote(program))
	}
	var system unix.Statfs_t
	if err := unix.Statfs(program, &system); err == nil && system.Flags&unix.ST_NOEXEC != 0 {
		return hint.Add(fmt.Errorf("%q is on a file system that is mounted noexec", program), "put it somewhere else, for example into /etc/vipd")
	}
	return checkInterpreter(program)
}

func missingHint(program string) string {
	if strings.Contains(program, " ") {
		return "in a list, every word is an item of its own: [/etc/vipd/check.sh, --fast]"
	}
	return "put the script there, or correct the path"
}

// checkInterpreter checks that a script's #! interpreter exists. It accepts an
// unreadable program, which may still be executable.
func checkInterpreter(program string) error {
	if err := garbled(program); err != nil {
		return err
	}
	line := firstLine(program)
	command, script := strings.CutPrefix(line, "#!")
	words := strings.Fields(command)
	if !script || len(words) == 0 {
		return nil
	}
	if strings.HasSuffix(line, "\r") {
		return hint.Add(
			fmt.Errorf("the lines of %q end as on Windows, and Linux looks for an interpreter of the name %q", program, words[0]+"\r"),
			`sed -i 's/\r$//' `+hint.Quote(program))
	}
	if filepath.Base(words[0]) == "env" && len(words) > 1 && IsFile(words[0]) && !strings.HasPrefix(words[1], "-") {
		words = words[1:]
	}
	if !filepath.IsAbs(words[0]) {
		for _, folder := range filepath.SplitList(searchPath) {
			if IsFile(filepath.Join(folder, words[0])) {
				return nil
			}
		}
	} else if IsFile(words[0]) {
		return nil
	}
	return hint.Add(fmt.Errorf("the interpreter of %q, %s, does not exist", program, hint.Quote(words[0])), "install it, or correct the first line of the script")
}

// garbled returns an error if an editor or an input method has hidden the #! line of a script from the
// kernel. /bin/sh would run such a script in place of its interpreter, and a check that must fail could
// pass.
func garbled(program string) error {
	line := firstLine(program)
	quoted := hint.Quote(program)
	switch {
	case strings.HasPrefix(line, "\ufeff"):
		return hint.Add(fmt.Errorf("%q begins with a byte order mark (U+FEFF), so Linux does not recognize its first line", program),
			`sed -i '1s/^\xEF\xBB\xBF//; s/\r$//' `+quoted)
	case strings.HasPrefix(line, "\xff\xfe"), strings.HasPrefix(line, "\xfe\xff"), strings.HasPrefix(line, "#\x00!"), strings.HasPrefix(line, "\x00#"):
		return hint.Add(fmt.Errorf("%q is encoded in UTF-16", program), "save it as UTF-8 without a byte order mark, with LF line ends")
	}
	for _, typed := range []string{"＃！", "＃!", "#！"} {
		if strings.HasPrefix(line, typed) {
			return hint.Add(fmt.Errorf("line 1 of %q begins with %s (%U), which only looks like the ASCII characters",
				program, typed, []rune(typed)), "type #! in ASCII")
		}
	}
	return nil
}

// IsFile reports whether path is a regular file, or a link to one.
func IsFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// firstLine reads no more of the file than the kernel does (BINPRM_BUF_SIZE).
func firstLine(path string) string {
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	start, _ := io.ReadAll(io.LimitReader(file, 256)) // the part before an error is enough
	line, _, _ := bytes.Cut(start, []byte("\n"))
	return string(line)
}
