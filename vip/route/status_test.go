package route

import (
	"errors"
	"testing"

	"github.com/vipd/vipd/internal/diag"
)

func TestLeftoverRoutesAreReportedUntilTheyAreGone(t *testing.T) {
	var m Manager
	if m.publish(errors.New("operation not permitted")); !diag.Has(m.Status().Diagnostics, diag.CodeRoutesNotRemoved) {
		t.Errorf("after a failed removal: %+v", m.Status())
	}
	if m.publish(nil); m.Status().Diagnostics != nil {
		t.Errorf("after the removal: %+v", m.Status())
	}
}
