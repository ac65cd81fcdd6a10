package config

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config/drift"
)

func TestSecretInThePathOfAURLStaysOnItsHost(t *testing.T) {
	before, _ := parse("vipd.yaml", []byte(minimalFile), hostname)
	for _, path := range []string{"/h;token=hunter2", "/api_key=hunter2/h?a=1", "/token/hunter2/h"} {
		c, err := parse("vipd.yaml", []byte(`
node: {address: 10.11.12.4}
vip: {interface: eth0, addresses: [198.51.100.126]}
checks: [{name: a, http: {url: "http://127.0.0.1`+path+`"}}]
drill: {probe: "http://198.51.100.126`+path+`"}
`), hostname)
		if err != nil {
			t.Fatal(err)
		}
		file, err := c.Redacted()
		if err != nil {
			t.Fatal(err)
		}
		texts := map[string]string{
			"the listing":             string(c.Shared(drift.Host{}).Encode()),
			"the bundle's file":       file,
			"the check's name":        c.Checks[0].Probe.String(),
			"a server's answer":       c.Redact()("no such page: " + path),
			"another host's message":  before.Redact()("GET http://127.0.0.1" + path + ": refused"),
			"a change of the setting": c.Redact()(CheckText(c.Checks[0])),
		}
		for where, text := range texts {
			if strings.Contains(text, "hunter2") {
				t.Errorf("%s has the secret: %.300s", where, text)
			}
		}
	}
}
