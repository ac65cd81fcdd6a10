package control

import (
	"testing"

	"github.com/vipd/vipd/internal/diag"
)

func TestHolderThatWaitsBesideARunningServiceIsAWarning(t *testing.T) {
	found := Holder{Name: "vm2", Service: ServiceUp, Starting: 2 * slowHook}.findings(nil)
	if len(found) != 1 || found[0].Code != diag.CodeServiceStarting {
		t.Errorf("got %+v", found)
	}
}
