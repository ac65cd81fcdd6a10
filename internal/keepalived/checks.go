package keepalived

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// checks sets all_unhealthy and checks. carriers are the interfaces that need no check, because they
// have a VIP.
func (s section) checks(carriers map[string]bool) {
	var checks []*yaml.Node
	used := make(names)
	for _, t := range s.trackers {
		if m, ok := s.check(t, used); ok {
			checks = append(checks, m.Node)
			if t.list == "track_interface" && t.weight == 0 {
				carriers[t.name()] = true
			}
		}
	}
	// keepalived never holds in FAULT. Every host needs the setting if one has such a check.
	release := s.tracks(func(t tracker) bool { return t.weight == 0 })
	for _, link := range s.trackedLinks() {
		if !carriers[link] {
			release = true
			m := newMapping()
			m.set("name", used.unique(link), nil)
			m.set("link", link, nil)
			checks = append(checks, m.Node)
		}
	}
	own, needed := s.keepalivedChecks(used)
	checks = append(checks, own...)
	if release || needed {
		s.set("all_unhealthy", "release", nil)
	}
	if len(checks) > 0 {
		s.set("checks", checks, nil)
	}
}

// check converts a tracker. It returns false if there can be no check for it.
func (s section) check(t tracker, used names) (m mapping, ok bool) {
	m = newMapping()
	m.set("name", used.unique(t.name()), t.item)
	switch {
	case t.list == "track_script":
		ok = s.scriptCheck(m, t)
	case t.list == "track_file":
		t, ok = fileCheck(m, t)
	case t.reverse:
		t.ignore("vipd can reverse only a script: write one that exits with 0 when this host should hold, and add it to checks")
	case t.list == "track_process":
		ok = processCheck(m, t)
	default:
		m.set("link", t.name(), nil)
		ok = true
	}
	if !ok {
		return m, false
	}
	weight := t.weight
	if t.reverse {
		weight = -weight // of the negated command
	}
	if weight != 0 {
		m.set("weight", weight, t.weightFrom)
		t.weightFrom.taken("checks[].weight")
		t.item.taken("a check that changes the priority")
	} else {
		if t.weightFrom.value() == "0" || t.list == "track_file" {
			t.weightFrom.taken("a check without a weight")
		}
		t.item.taken("a check, with all_unhealthy: release, so a host on which it fails never holds")
	}
	t.definition.taken("checks")
	return m, true
}

func processCheck(m mapping, t tracker) bool {
	line := t.definition.first("process")
	if line.value() == "" {
		t.ignore("%s names no process, so keepalived ignores it", t.name())
		return false
	}
	name := processName(line, t.definition)
	m.set("process", name, line)
	line.taken("checks[].process")
	if name != line.value() || len(line.Words) > 2 {
		line.changed("process: %s: vipd compares the name only, not the path or the arguments", name).review()
	}
	for _, count := range t.definition.all("quorum", "quorum_max") {
		if count.keyword() == "quorum" && count.value() == "1" {
			count.taken("one process is enough")
		} else {
			count.dropped("vipd does not count processes: use a script if the number matters").review()
		}
	}
	processDelays(m, t.definition)
	return true
}

// processName returns the name of the process that a line describes. Its first value may be a whole command line in
// quotes, unless arguments follow or keepalived compares it with the kernel's name, which may contain spaces.
func processName(line, definition *statement) string {
	const longestName = 15 // TASK_COMM_LEN
	text := line.value()
	looksLikeName := len(text) <= longestName && !strings.Contains(text, "/") && !strings.Contains(text, " -")
	isName := looksLikeName && definition.first("full_command").missing()
	if isName || len(line.Words) > 2 {
		return path.Base(text)
	}
	return cmp.Or(scriptrunner.ProcessName(text), path.Base(text))
}

// maxRuns is the limit of checks[].fall and rise.
const maxRuns = 100

// processDelays converts how long a process may be gone, or must be back, into a number of runs.
func processDelays(m mapping, definition *statement) {
	keys := []string{"fall", "rise"}
	var lines [2]*statement
	var delays [2]time.Duration
	for i, keyword := range []string{"terminate_delay", "fork_delay"} {
		for _, line := range definition.all("delay", keyword) {
			line.unused("a later line overrides it")
			lines[i] = line
			delays[i] = line.seconds(0, 0)
		}
	}
	interval := time.Second
	if longest := max(delays[0], delays[1]); longest > (maxRuns-1)*interval {
		interval = (longest / (maxRuns - 1)).Truncate(time.Second) + time.Second
		m.set("interval", interval, nil)
	}
	for i, line := range lines {
		if delays[i] > 0 {
			runs := int((delays[i]+interval-1)/interval) + 1 // the first and the last are at least the delay apart
			m.set(keys[i], runs, line)
			line.changed("%s: %d, with a run every %s", keys[i], runs, config.FormatDuration(interval))
		} else if line != nil {
			line.taken("no delay")
		}
	}
}

// lookTimeout is the timeout of a check for something that keepalived knew without one. A busy host must not fail it.
const lookTimeout = 10 * time.Second

// fileCheck converts a tracked file into a script that fails unless the number in the file is 0. It returns the
// tracker of that script.
func fileCheck(m mapping, t tracker) (tracker, bool) {
	line := t.definition.first("file")
	if line.value() == "" {
		t.ignore("%s names no file, so keepalived ignores it", t.name())
		return t, false
	}
	if t.weight != 0 { // keepalived adds the weight times the number
		t.reverse = (t.weight > 0) != t.reverse
		t.weight = -max(t.weight, -t.weight)
		t.item.changed("every number in the file but 0 counts as 1, because a check has one weight").review()
	}
	test := `grep -qs '^[[:blank:]]*[-+]\{0,1\}0*[1-9]' "$1"`
	if !t.reverse {
		test = "! " + test
	}
	m.set("script", []string{"/bin/sh", "-c", test, "sh", path.Join("/", line.value())}, line)
	m.set("timeout", lookTimeout, nil)
	line.changed("a script that reads the file each second; a missing file counts as 0")
	for _, start := range t.definition.all("init_file") {
		if len(start.Words) == 1 || (len(start.Words) == 2 && start.value() == "0") {
			start.dropped("a missing file counts as 0")
		} else {
			start.dropped("vipd does not write the file: write it at boot, for example with tmpfiles.d(5)").review()
		}
	}
	return t, true
}

func (s section) scriptCheck(m mapping, t tracker) bool {
	line := t.definition.last("script")
	c, err := parseCommand(line.Raw)
	if err != nil {
		t.ignore("keepalived does not run the script %s, because %v", t.name(), err)
		return false
	}
	user := t.definition.last("user")
	if builtin, ok := c.Builtin(); ok && !t.reverse {
		m.set(builtin.Key, builtin.Value, line)
		line.changed("%s: %s, which vipd checks without starting a program", builtin.Key, builtin.Value)
		if word := c.ShellSyntax(); word != "" {
			line.changed("without %s, which keepalived 2 passes as an argument", word)
		}
		if t.weight != 0 && s.stopsService(strings.TrimSuffix(builtin.Value, ".service")) {
			m.set("exclusive", true, line)
			line.changed("exclusive: true, because notify_backup stops this service, so the check fails on a standby")
		}
		user.unused("vipd starts no program for this check")
	} else {
		argv := c.Argv()
		if t.reverse {
			argv = c.Negated()
			t.item.changed("a check that negates the script, with the opposite weight; a timeout still counts as a failure")
		}
		m.set("script", commandValue(argv), line)
		explainCommand(line, c, "checks[].script")
		if user.missing() {
			user = s.host.globals.last("script_user")
		}
		setUser(m, user.value(), user)
	}
	if len(c.Extra) > 0 && !strings.HasPrefix(c.Extra[0], "//") {
		line.changed("without %q, which keepalived ignores: only words within the quotes are arguments", strings.Join(c.Extra, " ")).review()
	}
	schedule(m, t)
	explainHang(t)
	return true
}

// schedule sets how often a script runs, and how often a result must repeat.
func schedule(m mapping, t tracker) {
	for _, key := range []string{"interval", "timeout"} {
		line := t.definition.last(key)
		switch {
		case line.value() == "0":
			m.set(key, time.Second, line)
			line.changed("%s: 1s, as in keepalived", key)
		case !line.missing():
			m.set(key, line.seconds(50*time.Millisecond, time.Second), line)
			line.taken("checks[].%s", key)
		}
	}
	keys := []string{"fall", "rise"}
	for i, keyword := range keys {
		if t.reverse {
			i = 1 - i
		}
		if line := t.definition.last(keyword); !line.missing() {
			m.set(keys[i], line.number(1, maxRuns, 1), line)
			line.taken("checks[].%s", keys[i])
		}
	}
	if t.definition.last("rise").number(1, maxRuns, 1) > 1 {
		t.definition.last("init_fail").dropped("vipd does not wait for rise successes when it starts: the first result counts at once").review()
	}
}

// explainHang marks a script whose hang takes longer to count than under keepalived 2.2.7. That starts the next run
// while the last one still hangs, and vipd never runs a check twice at a time.
func explainHang(t tracker) {
	line := t.definition.last("timeout")
	interval := max(t.definition.last("interval").seconds(0, time.Second), 50*time.Millisecond)
	timeout := line.seconds(0, time.Second) // a wrong value has been reported
	fall := t.definition.last("fall").number(1, maxRuns, 1)
	if !line.missing() && timeout > interval && fall > 1 && !t.reverse {
		line.changed("a script that hangs fails after %s, and under keepalived 2.2.7 after %s, since vipd lets no runs overlap; "+
			"lower timeout or fall if that matters",
			config.FormatDuration(time.Duration(fall)*timeout), config.FormatDuration(timeout+time.Duration(fall-1)*interval)).review()
	}
}

// stopsService reports whether a notify_backup line stops a service. That notify_master starts it would say nothing,
// since the service may run on all hosts.
func (s section) stopsService(name string) bool {
	return slices.ContainsFunc(s.owners(), func(owner *statement) bool {
		words := strings.Fields(owner.first("notify_backup").value())
		return slices.Contains(words, "stop") && (slices.Contains(words, name) || slices.Contains(words, name+".service"))
	})
}
