//go:build integration

package oracle

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/vipd/vipd/internal/diag"
)

// legacy is a check of the first instance that looks for its VIP with the prefix length, and stops keepalived at
// the end of the scenario. vipd gets a copy that is changed as the import advises.
type legacy struct {
	stop    string // the command; "" if the scenario has no such check
	sourced bool   // the command is in a second file
	weight  int
	exits   bool // follow the advice for a check without a weight
}

// stops reach only the keepalived of one host, whose pid file is in $FILE.
var stops = []string{`kill $(cat $FILE)`, `read -r p <"$FILE"; kill -TERM $p`, `cat $FILE | xargs kill`}

// legacyFiles returns the scripts of a host by their paths, which contain the word legacy.
func (r *run) legacyFiles(host int) map[string]string {
	name, stop := filepath.Join(r.dir, "legacy."+hostName(host)), r.legacy.stop
	files := make(map[string]string)
	if r.legacy.sourced {
		files[name+".lib"], stop = stop+"\n", ". "+name+".lib"
	}
	files[name] = fmt.Sprintf(`#!/bin/sh
FILE=%s/keepalived.pid
role=standby
ip -o address | grep -q ' %s/24 ' && role=holder
%s/notify %s role $role
if [ -e %[3]s/failing.%[4]s.stop ]; then
	%s
fi
exit 0
`, r.keepalived.Hosts[host].Dir, r.instances[0].vip(), r.dir, hostName(host), stop)
	return files
}

func (r *run) writeLegacy(host int) {
	for name, text := range r.legacyFiles(host) {
		must(r.t, os.WriteFile(name, []byte(text), 0o755))
	}
}

var (
	stopAdvice   = regexp.MustCompile("stops keepalived[^`]*`([^`]*)`[^`]*`[^`]*`[^`]*`vipd import`[^`]*`([^`]*)`")
	prefixAdvice = regexp.MustCompile("expects (\\S+),[^`]*`([^`]*)`")
)

// followAdvice writes the changed copies of a host's scripts, and returns its vipd.yaml with those.
func (r *run) followAdvice(host int, file string, todo []string) string {
	if r.legacy.stop == "" || host >= r.hosts {
		return file
	}
	advice := strings.Join(todo, "\n")
	stop, prefix := stopAdvice.FindStringSubmatch(advice), prefixAdvice.FindStringSubmatch(advice)
	if stop == nil || prefix == nil {
		r.t.Fatalf("the import gives no replacements:\n%s", advice)
	}
	if r.legacy.exits {
		stop[1] = stop[2]
	}
	r.allow(prefixLength, "the script looks for %s", prefix[2])
	paths := strings.NewReplacer("/legacy.", "/changed.", diag.StopFile, r.vipd.Hosts[host].Dir+"/stopped") // the hosts share /run
	for name, text := range r.legacyFiles(host) {
		text = strings.NewReplacer(r.legacy.stop, stop[1], prefix[1], prefix[2]).Replace(text)
		must(r.t, os.WriteFile(paths.Replace(name), []byte(paths.Replace(text)), 0o755))
	}
	return paths.Replace(file)
}

// stopByScript makes the check of one host stop keepalived, or run the replacement.
func (r *run) stopByScript() error {
	r.allow(scripts, "after the replacement for a stop, notify gets FAULT and the checks go on")
	before := r.vipd.calls(r.t, r.dir)
	r.ignores = func(log string) bool { // the report marks each of these cases
		calls := before[log]
		inFault := len(calls) > 0 && strings.Contains(calls[len(calls)-1], "notify_fault")
		return strings.HasPrefix(log, hostName(r.stop)) && (!strings.HasSuffix(log, ".state") || r.legacy.exits || inFault)
	}
	r.toggle(result{r.stop, "stop"})
	return r.compare("a script has stopped " + hostName(r.stop))
}
