package keepalived

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/vipd/vipd/internal/diag"
)

var (
	daemonName = regexp.MustCompile(`^(?:\S*/(?:s?bin|init\.d|rc\.d)/|\S*/(?:s?bin|init\.d)/\S*/)?keepalived(?:\.service|@\S*|\*|\.\*)?$`)
	pidFile    = regexp.MustCompile(`keepalived\S*\.pid$|/(?:vrrp|checkers)\.pid$`)
	stateFile  = regexp.MustCompile(`keepalived\w*\.(?:data|stats|json)$|^org\.keepalived|^(?:KEEPALIVED|VRRP|VRRPV3)-MIB`)
)

// isKeepalived reports whether a word is keepalived's program, unit, init script or process name.
func isKeepalived(word string) bool { return daemonName.MatchString(word) }

// command is the words of a pipeline.
type command []string

// has reports whether one of the words is among the names, which are separated by spaces. A directory or a
// module before a name does not matter.
func (c command) has(names string) bool {
	list := strings.Fields(names)
	return slices.ContainsFunc(c, func(word string) bool {
		return slices.Contains(list, strings.TrimPrefix(path.Base(word), "os."))
	})
}

const killers = "kill killall pkill killproc"

// useOf returns what a pipeline does with keepalived; zero if nothing.
func useOf(c command) diag.KeepalivedUse {
	named := slices.ContainsFunc(c, isKeepalived) || slices.ContainsFunc(c, pidFile.MatchString)
	switch {
	case c.has(killers) && (named || c.has("PPID os.getppid getppid")):
		return c.signal()
	case slices.ContainsFunc(c, stateFile.MatchString):
		return diag.ReadsVRRPState
	case named:
		return c.action()
	case c.has("keepalived.conf"):
		return diag.ReadsKeepalivedConf
	}
	return 0
}

// signal returns what a command that signals keepalived does.
func (c command) signal() diag.KeepalivedUse {
	options := c[slices.IndexFunc(c, func(word string) bool { return command{word}.has(killers) })+1:]
	if end := slices.IndexFunc(options, func(word string) bool { return word[0] != '-' }); end >= 0 {
		options = options[:end+1] // with the value of -s
	}
	switch {
	case options.has("-0 0"):
		return diag.QueriesKeepalived
	case options.has("-1 -HUP -SIGHUP HUP SIGHUP") || c.has("signal.SIGHUP"):
		return diag.ReloadsKeepalived
	case options.has("-USR1 -SIGUSR1 USR1 SIGUSR1 -USR2 -SIGUSR2 USR2 SIGUSR2 -10 -12") || c.has("--signum"):
		return diag.ReadsVRRPState
	}
	return diag.StopsKeepalived
}

// action returns what a command that names keepalived does, by its verb or else by its program.
func (c command) action() diag.KeepalivedUse {
	first := slices.IndexFunc(c, func(word string) bool {
		return !command{word}.has("exec if then else do ! sudo nohup setsid env")
	})
	switch {
	case c.has("restart try-restart condrestart reload-or-restart try-reload-or-restart"):
		return diag.RestartsKeepalived
	case c.has("stop --stop force-stop disable mask") || (c.has("docker podman sv") && c.has("down pause rm")):
		return diag.StopsKeepalived
	case c.has("reload force-reload"):
		return diag.ReloadsKeepalived
	case c.has("start --start enable unmask") || (c.has("docker podman sv") && c.has("up unpause run")):
		return diag.StartsKeepalived
	case c.has("journalctl"):
		return diag.ReadsVRRPState
	case c.has("status is-active is-failed is-enabled systemctl service rc-service pidof pgrep ps grep egrep awk pstree docker podman supervisorctl monit"),
		slices.ContainsFunc(c, pidFile.MatchString):
		return diag.QueriesKeepalived
	case first >= 0 && isKeepalived(c[first]) && (strings.Contains(c[first], "/") || !beginsSentence(c[first+1:])):
		return diag.StartsKeepalived
	}
	return 0
}

// beginsSentence reports whether the first of some words is in lower case, unlike an option, a path or a variable.
func beginsSentence(words []string) bool {
	return len(words) > 0 && unicode.IsLower(rune(words[0][0]))
}
