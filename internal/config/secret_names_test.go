package config

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/redact"
	"github.com/vipd/vipd/internal/services/ocf"
)

func TestAllPlacesAgreeOnWhatIsASecret(t *testing.T) {
	const value = "swordfish"
	hides := func(text string) bool { return !strings.Contains(text, value) }
	hasSecret := func(name, value string) bool {
		return len((&ocf.Resource{Params: map[string]string{name: value}}).Secrets()) > 0
	}
	for name, want := range map[string]bool{
		"password": true, "db-pwd": true, "client_secret": true, "token": true, "ssh_key": true, "auth": true, "credentials": true,
		"community": true, "jsessionid": true, "hexadecimal_kg": true, "port": false, "pkg": false,
	} {
		for place, got := range map[string]bool{
			"an option of a script":    len(redact.OptionValues([]string{"check", "--" + name, value})) > 0,
			"an excerpt of the file":   hides(maskCredential(name + ": " + value)),
			"a compared assignment":    hides(redact.Text("ro," + name + "=" + value)),
			"a compared option":        hides(redact.Text("--" + name + " " + value)),
			"a fence agent":            fence.IsCredential(name),
			"an OCF parameter":         hasSecret(name, value),
			"inside an OCF parameter":  hasSecret("options", "ro,"+name+"="+value),
			"an OCF parameter's flags": hasSecret("options", "-v --"+name+" "+value),
			"the path of a URL":        hides(redact.URL("http://db/health;" + name + "=" + value)),
		} {
			if got != want {
				t.Errorf("%s in %s: secret %t, want %t", name, place, got, want)
			}
		}
	}
}
