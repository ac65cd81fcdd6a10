package scriptrunner

import (
	"strings"
	"testing"
)

func TestCloudScriptTakesOnlyItsVerbs(t *testing.T) {
	for args, want := range map[string]bool{"status": true, "claim": true, "": false, "release": false, "claim now": false, "INSTANCE vipd MASTER 100": false} {
		if err := (Spec{Key: CloudKey, Instance: "vipd"}).checkArguments(strings.Fields(args)); (err == nil) != want {
			t.Errorf("%q: %v", args, err)
		}
	}
	if (Spec{Key: "checks[web]"}).checkArguments([]string{"claim"}) == nil {
		t.Error("a check takes a verb")
	}
	if err := checkEnvironment([]string{"VIPD_NODE=vm-1.example"}); err != nil {
		t.Error(err)
	}
}
