package doctor

import (
	"cmp"
	"slices"

	"github.com/vipd/vipd/internal/diag"
)

// Finding is one problem. Its texts are single lines without a full stop.
type Finding struct {
	Check  string `json:"check"`  // the name of the check; [Host.Examine] sets it
	What   string `json:"what"`   // what was observed
	Why    string `json:"why"`    // its effect
	Remedy string `json:"remedy"` // what to run or change; never empty

	Code diag.Code `json:"code,omitempty"` // of the diagnostic, if the finding is one

	subject string // of that diagnostic
}

// findingOf returns the finding for a diagnostic. why is its effect.
func findingOf(d diag.Diagnostic, why string) Finding {
	remedy := cmp.Or(d.Hint, "see /usr/share/doc/vipd/docs/troubleshooting.md")
	return Finding{Code: d.Code, What: d.Text, Why: why, Remedy: remedy, subject: d.Subject}
}

// explaining returns f as an explanation of the status's diagnostic with that code and subject, if there is one.
func (h *Host) explaining(f Finding, code diag.Code, subject string) Finding {
	if slices.ContainsFunc(h.status.AllDiagnostics(), func(d diag.Diagnostic) bool { return d.Code == code && d.Subject == subject }) {
		f.Code = code
		f.subject = subject
	}
	return f
}

// checkOf returns the check that examines what a code of the status is about, or "".
func checkOf(code diag.Code) string {
	return map[diag.Code]string{
		diag.CodePeerLinkBlocked:    "ports",
		diag.CodeLargePacketsLost:   "large packets",
		diag.CodeServicePortBlocked: "firewall",
		diag.CodeKeepalivedRuns:     "other programs",
		diag.CodeServiceNeedsVIP:    "services",
		diag.UnitBeforeVipd:         "services",
		diag.CodeClientsOnLoopback:  "networks on lo",
		diag.CodeMemberIsRealServer: "IPVS",
		diag.CodeHolderUnprobed:     "probe",
		diag.CodeAdminUnusable:      "monitoring",
		diag.CodeDataDirUnwritable:  "disk",
		diag.CodeDiskSlow:           "disk",
		diag.CodeWitnessUnusable:    "witness",
	}[code]
}

// merge drops the daemon's findings that another check has too, which knows more of the effect. Each other finding
// about this host, self, moves to its check. That has not passed then, although root may see no problem where the daemon does.
func (r *Report) merge(self string) {
	all := slices.Clone(r.Findings)
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool {
		return slices.ContainsFunc(all, func(other Finding) bool { return f.repeats(other, self) })
	})
	for i, f := range r.Findings {
		isOwn := f.subject == self || f.subject == ""
		if name := checkOf(f.Code); f.Check == daemonCheck && isOwn && name != "" {
			r.Findings[i].Check = name
			r.Well = slices.DeleteFunc(r.Well, func(well string) bool { return well == name })
		}
	}
}

// repeats reports whether f is the daemon's version of another check's finding. The status makes this host, self, the
// subject of what its self-check finds.
func (f Finding) repeats(other Finding, self string) bool {
	isCoded := f.Code != "" && f.Code != diag.Other
	isSame := isCoded && f.Code == other.Code && (f.subject == other.subject || f.subject == self)
	return isSame && f.Check == daemonCheck && other.Check != daemonCheck
}
