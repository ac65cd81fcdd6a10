package control

import (
	"regexp"
	"slices"
	"strings"

	"github.com/vipd/vipd/internal/diag"
)

// Diagnostic describes one problem: a stable code, a severity ("warning" or "critical"), the member,
// check or unit concerned, a text and a hint.
type Diagnostic = diag.Diagnostic

// diagnose returns the daemon's diagnostics and those that follow from the rest of the status, the critical ones
// first.
func (s Status) diagnose() []Diagnostic {
	all := slices.Concat(s.Diagnostics, s.findings())
	if len(all) == 0 {
		all = s.failoverFindings()
	}
	for i, d := range all {
		all[i].Text = forInstance(d.Text, s.Instance)
		all[i].Hint = forInstance(d.Hint, s.Instance)
	}
	return diag.Sorted(all)
}

// reports reports whether a diagnostic about that subject has one of the codes.
func (s Status) reports(subject string, codes ...diag.Code) bool {
	return slices.ContainsFunc(s.Diagnostics, func(d Diagnostic) bool { return d.Subject == subject && slices.Contains(codes, d.Code) })
}

// givesReason reports whether a warning already says why that member is unhealthy.
func (s Status) givesReason(member string) bool {
	return s.reports(member, diag.CodeMemberUnhealthy, diag.CodeHostFault, diag.CodeNoHolder, diag.CodeNoSuccessor, diag.CodeHolderFailing,
		diag.CodeGateNotArmed, diag.CodeDiskTrouble)
}

// diagnosticSamples returns a sample for each diagnostic that this host has without asking the leader.
func diagnosticSamples(s Scrape) []sample {
	var samples []sample
	for _, d := range s.diagnose() {
		labels := []string{"code", string(d.Code), "severity", string(d.Severity), "subject", d.Subject}
		if s.Cluster.ID != "" { // an alert must outlast a move of the cause to another host
			labels = append([]string{"cluster", s.Cluster.ID}, labels...)
		}
		if d.Code != diag.CodeHolderUnknown && !slices.ContainsFunc(samples, func(x sample) bool { return slices.Equal(x.labels, labels) }) {
			samples = append(samples, sample{1, labels})
		}
	}
	return samples
}

// quotedCommand matches a command in a hint.
var quotedCommand = regexp.MustCompile("`(?:vipd|systemctl|journalctl) [^`]*`")

// forInstance rewrites the commands in text for the instance that vipd@INSTANCE.service runs. As they are,
// they would act on the default instance.
func forInstance(text, instance string) string {
	if instance == "" || instance == "vipd" {
		return text
	}
	return quotedCommand.ReplaceAllStringFunc(text, func(quoted string) string {
		command := strings.Trim(quoted, "`")
		switch {
		case strings.HasPrefix(command, "vipd ") && !strings.Contains(command, " --config "):
			command += " --config /etc/vipd/" + instance + ".yaml"
		case strings.HasSuffix(command, " vipd"):
			command += "@" + instance
		}
		return "`" + command + "`"
	})
}
