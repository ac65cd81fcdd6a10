package cutover

import (
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/hint"
)

// Keepalived is a running keepalived. The zero value says that none runs.
type Keepalived struct {
	PID     int   // of its parent process
	Workers []int // its VRRP, checker and BFD processes
	Scripts []Script
	VRRP    bool // it does more than balance load

	Command []string
	Dir     string // where that was run
	File    string // its configuration
	Service string // the unit that contains it, which need not be its own; "" if there is none

	hasVIP      bool // its configuration names one of those that [Find] was given
	inContainer bool
}

// Script is a check or notify script that is running. It gets SIGTERM when keepalived ends.
type Script struct {
	PID     int
	Command string
}

// programName matches the executable. The name of a process would not do: a script can have the same, and the keyword
// process_names changes it.
var programName = regexp.MustCompile(`^keepalived(-[0-9][0-9.]*)?$`)

func isKeepalived(p process) bool { return programName.MatchString(filepath.Base(p.program)) }

// Find returns the keepalived of this network namespace that manages the VIPs, however it was started. If no
// configuration names them, that is the one which reads file.
func Find(vips []netip.Addr, file string) (Keepalived, error) {
	all, err := processes()
	if err != nil {
		return Keepalived{}, err
	}
	var running []Keepalived
	for _, p := range all {
		if isKeepalived(p) && !p.descendsFrom(all, isKeepalived) {
			running = append(running, describe(p, all, vips))
		}
	}
	return choose(running, file)
}

func choose(running []Keepalived, file string) (Keepalived, error) {
	ranks := []func(Keepalived) bool{
		func(k Keepalived) bool { return k.VRRP && k.hasVIP },
		func(k Keepalived) bool { return !k.inContainer && k.File == file },
	}
	for _, fits := range ranks {
		found := slices.DeleteFunc(slices.Clone(running), func(k Keepalived) bool { return !fits(k) })
		switch {
		case len(found) == 0:
			continue
		case len(found) > 1:
			return Keepalived{}, hint.New(
				fmt.Sprintf("keepalived runs more than once for the VIPs, as processes %d and %d", found[0].PID, found[1].PID),
				"give each keepalived its own instance of vipd; see \"Instances\" in /usr/share/doc/vipd/docs/groups.md")
		case found[0].inContainer:
			return Keepalived{}, hint.New(
				fmt.Sprintf("keepalived runs in a container, as process %d, and its runtime may restart it", found[0].PID),
				"migrate as without systemd; see \"Cut over\" in /usr/share/doc/vipd/docs/keepalived.md")
		}
		return found[0], nil
	}
	return Keepalived{}, nil
}

func describe(parent process, all []process, vips []netip.Addr) Keepalived {
	k := Keepalived{PID: parent.pid, Dir: parent.startDirectory(), Service: parent.service()}
	k.Command = append([]string{parent.program}, parent.arguments()[1:]...)
	k.File = fileOf(k.Command, k.Dir)
	k.inContainer = !parent.shares("ns/pid") || (!parent.shares("root") && !IsOwnUnit(k.Service))
	k.Workers = workersOf(parent, all)
	for _, p := range all {
		// What a script has left running is adopted by the parent, and gets no signal.
		if slices.Contains(k.Workers, p.parent) && !readsFIFO(p) {
			k.Scripts = append(k.Scripts, Script{p.pid, strings.Join(p.arguments(), " ")})
		}
	}
	conf, err := ReadConf(parent.path("root"), k.File)
	k.hasVIP = conf.Names(vips)
	k.VRRP = err != nil || conf.HasVRRP() || hasVRRPSocket(k.Workers)
	return k
}

// workersOf omits the copies of keepalived that start a script or wait for one. Those have their own process group.
func workersOf(parent process, all []process) (pids []int) {
	for _, p := range all {
		if p.parent == parent.pid && p.group == parent.group && isKeepalived(p) {
			pids = append(pids, p.pid)
		}
	}
	return pids
}

// readsFIFO recognises a notify_fifo_script, which runs as long as keepalived does.
func readsFIFO(p process) bool {
	arguments := p.arguments()
	info, err := os.Stat(arguments[len(arguments)-1])
	return err == nil && info.Mode().Type() == fs.ModeNamedPipe
}

// fileOption matches -f, also after options without a value, and --use-file. Its group is the attached value.
var fileOption = regexp.MustCompile(`^(?:-[lndDRVIPCBXxa]*f|--use-file=?)(.*)$`)

// fileOf returns the configuration that keepalived reads if it is run in dir with a command line.
func fileOf(command []string, dir string) string {
	file := defaultFile
	if _, err := os.Stat("/usr/local" + file); err == nil && strings.HasPrefix(command[0], "/usr/local/") {
		file = "/usr/local" + file
	}
	for i, argument := range command {
		option := fileOption.FindStringSubmatch(argument)
		switch {
		case option == nil:
		case option[1] != "":
			file = option[1]
		case i+1 < len(command):
			file = command[i+1]
		}
	}
	if filepath.IsAbs(file) {
		return filepath.Clean(file)
	}
	return filepath.Join(dir, file)
}

// IsOwnUnit reports whether a unit exists only to run keepalived, unlike rc-local.service or cron.service.
func IsOwnUnit(name string) bool { return strings.Contains(name, "keepalived") }
