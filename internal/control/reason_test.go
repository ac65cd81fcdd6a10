package control_test

import (
	"testing"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
)

// Package hint writes the form that package diag reads, and neither may import the other.
func TestHintOfAnErrorSurvivesAsAReason(t *testing.T) {
	if d := diag.HostFault("vm1", hint.Text(hint.New("it fails", "fix it"))); d.Hint != "fix it" {
		t.Errorf("got %+v", d)
	}
}
