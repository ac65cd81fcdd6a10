package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
)

// Examine returns an error unless `vipd status --check` and `vipd doctor` find all well on the host.
func (h *Host) Examine(ctx context.Context) error {
	r, err := h.Vipd(ctx, "status", "--check")
	if err != nil || r.Code != 0 {
		return errors.Join(err, fmt.Errorf("%s# vipd status --check: %s%s", h, r.Stdout, r.Stderr))
	}
	if r, err = h.Vipd(ctx, "doctor", "-o", "json"); err != nil {
		return err
	}
	return DoctorFindings(h, r.Stdout)
}

// DoctorFindings returns the findings in the output of `vipd doctor -o json` as an error, or nil if there are none. It
// leaves out the clock, since no time service can reach a host of the lab.
func DoctorFindings(h *Host, output string) (err error) {
	var report struct {
		Findings []struct{ Check, What string }
	}
	if err := json.Unmarshal([]byte(output), &report); err != nil {
		return fmt.Errorf("%s# vipd doctor: %w: %s", h, err, output)
	}
	for _, f := range report.Findings {
		if f.Check != "clock" {
			err = errors.Join(err, fmt.Errorf("%s# vipd doctor: %s: %s", h, f.Check, f.What))
		}
	}
	return err
}
