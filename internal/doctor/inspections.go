package doctor

import (
	"context"
	"slices"

	"github.com/vipd/vipd/internal/diag"
)

// withInspections returns c, followed by the rows of its name in the table that `vipd check` runs too.
func withInspections(c check) check {
	return check{c.name, func(ctx context.Context, h *Host) ([]Finding, error) {
		found, err := c.run(ctx, h)
		return append(found, h.inspect(ctx, c.name)...), err
	}}
}

// inspect runs the inspections of a name. It leaves out what the check "daemon" reports from the status.
func (h *Host) inspect(ctx context.Context, name string) (found []Finding) {
	subject := OfHost(h.cfg)
	subject.Files = h.files
	subject.Witness = h.witness()
	subject.Detect = h.detect()
	subject.TryStore = h.tryStore
	reported := h.status.AllDiagnostics()
	for _, i := range Inspections() {
		if i.Name != name {
			continue
		}
		for _, d := range i.Run(ctx, subject) {
			isSame := func(r diag.Diagnostic) bool { return r.Code == d.Code && r.Subject == d.Subject }
			if !slices.ContainsFunc(reported, isSame) {
				found = append(found, Finding{Code: d.Code, What: d.Text, Why: i.Effect, Remedy: d.Hint})
			}
		}
	}
	return found
}
