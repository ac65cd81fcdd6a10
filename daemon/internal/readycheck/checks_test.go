package readycheck

import (
	"fmt"
	"strings"
	"testing"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/readiness"
)

func TestChecksAreComparedWithoutEachHostsAddress(t *testing.T) {
	const web = `checks: [{name: web, tcp: "OWN:80"}]`
	for name, c := range map[string]struct{ holder, standby, want string }{
		"the same":       {web, web, ""},
		"own names":      {`checks: [{name: a, script: "/bin/true vm1 vm2"}]`, `checks: [{name: a, script: "/bin/true vm2 vm1"}]`, ""},
		"none here":      {web, "", "vm2 lacks web"},
		"none there":     {"", web, "vm1 lacks web"},
		"another port":   {web, `checks: [{name: web, tcp: "OWN:81"}]`, "web is not the same"},
		"a copied file":  {web, `checks: [{name: web, tcp: "192.0.2.4:80"}]`, "web is not the same"},
		"other liveness": {"services: [{unit: a.service, liveness: 80}]", "services: [a.service]", "vm2 lacks a.service=127.0.0.1:80"},
	} {
		s := newScene()
		for i, text := range []string{c.holder, c.standby} {
			host := s.Members[i].Name
			text = "node: {name: " + host + ", address: OWN}\nvip: {interface: lo, addresses: [192.0.2.20]}\n" + text
			cfg, err := config.Vet("-", strings.NewReader(strings.ReplaceAll(text, "OWN", fmt.Sprint("192.0.2.", 4+i))))
			if err != nil {
				t.Fatal(err)
			}
			s.set(host, readiness.Part{Checks: checkDigests(cfg, s.Members)})
		}
		var want []diag.Diagnostic
		if c.want != "" {
			want = append(want, diag.ChecksDiffer("vm2", "vm1", c.want))
		}
		got := Assess(s.Status, "", s.Knowledge).Warnings
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}
