package scriptrunner

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/program"
)

// role is what a program does with the files among its arguments.
type role int

const (
	unknown     role = iota // may run any that is a program
	interpreter             // runs the first
	filter                  // runs the one after -f
	wrapper                 // runs the first, unless it names another program before
	locker                  // locks the first, and is a wrapper from there on
	inspector               // runs none
)

// roleOf classifies a program by its name, without a version such as the 3.11 of python3.11.
func roleOf(path string) role {
	switch strings.TrimRight(filepath.Base(path), "0123456789.-") {
	case "sh", "ash", "bash", "rbash", "dash", "ksh", "mksh", "zsh", "csh", "tcsh", "fish", "python", "platform-python", "pypy", "perl", "ruby", "php",
		"node", "nodejs", "deno", "bun", "lua", "luajit", "tclsh", "expect", "java", "groovy", "pwsh", "Rscript", "escript", "ansible-playbook":
		return interpreter
	case "awk", "gawk", "mawk", "nawk", "sed", "make":
		return filter
	case "env", "sudo", "doas", "su", "runuser", "setpriv", "timeout", "nice", "ionice", "chrt", "taskset", "nohup", "setsid", "stdbuf", "time",
		"nsenter", "unshare", "chroot", "prlimit", "systemd-run", "systemd-cat", "busybox", "ip", "xargs", "chronic":
		return wrapper
	case "flock":
		return locker
	case "test", "[", "grep", "egrep", "fgrep", "cat", "head", "tail", "cmp", "diff", "stat", "ls", "touch", "rm", "cp", "mv", "ln",
		"pidof", "pgrep", "pkill", "killall", "fuser", "lsof":
		return inspector
	}
	return unknown
}

// Operands returns the arguments of a command that it runs as code: the script of an interpreter, the program of a
// wrapper, and executables given to a program that is not known here. Other files are data. It may block on disk I/O.
func Operands(command []string) (code []string) {
	r := roleOf(command[0])
	for i, word := range command[1:] {
		if r == inspector {
			break
		}
		before := command[i]
		file := filepath.IsAbs(word) && program.IsFile(word)
		switch {
		case r == locker && filepath.IsAbs(word):
			r = wrapper
		case file && (r == interpreter || (r == filter && before == "-f")):
			code = append(code, word)
			r = unknown
		case file && (r == wrapper || (r == unknown && isProgram(word))):
			code = append(code, word)
			r = roleOf(word)
		case r == interpreter && before == "-c": // the code is in the configuration itself
			r = unknown
		case i > 0 && command[i-1] == "-c": // its $0
		case r == wrapper && installed(word), r == unknown && !filepath.IsAbs(word) && roleOf(word) == interpreter:
			r = roleOf(word)
		}
	}
	return code
}

// installed reports whether name is that of a program in the usual directories.
func installed(name string) bool {
	dirs := []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}
	hasIt := func(dir string) bool { return program.IsFile(filepath.Join(dir, name)) }
	return !strings.Contains(name, "/") && slices.ContainsFunc(dirs, hasIt)
}

// isProgram reports whether a regular file is an executable script or binary. The mode alone is not enough: on
// some shares every file is executable.
func isProgram(path string) bool {
	if info, err := os.Stat(path); err != nil || info.Mode()&0o111 == 0 {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return true
	}
	defer file.Close()
	start, _ := io.ReadAll(io.LimitReader(file, 4)) // the part before an error is enough
	return strings.HasPrefix(string(start), "#!") || string(start) == "\x7fELF"
}
