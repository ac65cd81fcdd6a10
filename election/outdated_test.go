package election

import (
	"slices"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/diag"
)

func TestTheTextOfAVersionMakesNoMemberTooOld(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		_, hosts := form(t, 3, time.Second, func(h *host) {
			if h.cfg.Name != "vm1" {
				h.cfg.Version = "0.8.0-dev.8d201c5"
			}
		})
		defer haltAll(t, hosts[:2])
		if err := hosts[2].halt(); err != nil { // only its record is left
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		s := hosts[0].node.Status()
		if len(s.Members) != 3 || slices.ContainsFunc(s.Diagnostics, func(d diag.Diagnostic) bool { return d.Code == diag.CodeMemberTooOld }) {
			t.Errorf("%d members, with the diagnostics %v", len(s.Members), s.Diagnostics)
		}
		if err := hosts[0].node.Outdated.CheckFence(t.Context(), hosts[1].node.Status().ID); err != nil {
			t.Error(err)
		}
	})
}
