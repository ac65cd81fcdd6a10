package config

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/health"
)

func TestScriptUmaskIsOctalAndReachesChecksAndHooks(t *testing.T) {
	const file = "node: {address: 10.0.0.1}\ngroups:\n  web:\n    vip: {interface: eth0, addresses: [10.0.0.9]}\n" +
		"    checks: [{name: a, script: /bin/true}]\n    hooks: {notify: /bin/true}\nscript_umask: "
	for text, want := range map[string]string{`"0177"`: "0177", "0177": "0177", "77": "0077", "0": "0000", "078": "", "1000": "", "u=rw": "", "-1": ""} {
		c, err := Vet("-", strings.NewReader(file+text))
		if want == "" {
			if err == nil || !strings.Contains(err.Error(), "is not a umask") {
				t.Errorf("%s: got %v, want a refusal", text, err)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		c.VetScripts()
		web := c.In("web")
		ofCheck := web.Checks[0].Probe.(health.Script).Route.Spec.Umask
		if ofHook := web.Hooks.Routes["notify"].Spec.Umask; ofCheck != want || ofHook != want {
			t.Errorf("%s: the check gets %q and the hook %q, want %q", text, ofCheck, ofHook, want)
		}
	}
}
