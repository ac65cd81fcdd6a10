package doctor

import (
	"slices"

	"github.com/vipd/vipd/internal/diag"
)

// fileWarnings returns the warnings about the configuration that the daemon does not report, because it is not
// running or has not read this file. CheckHost must have run.
func (h *Host) fileWarnings() (found []Finding) {
	reported := h.status.AllDiagnostics()
	for _, group := range h.cfg.All() {
		for _, warning := range group.Warnings() {
			d, ok := diag.Of(warning)
			if ok && !slices.ContainsFunc(reported, func(r diag.Diagnostic) bool { return r.Code == d.Code && r.Subject == d.Subject }) {
				found = append(found, Finding{Code: d.Code, What: d.Text, Why: "a failover may not be safe, or may not happen", Remedy: d.Hint})
			}
		}
	}
	return found
}
