package keepalived

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
)

func TestScriptsKeepTheirUmask(t *testing.T) {
	const notify = "notify /etc/keepalived/notify.sh"
	for _, c := range []struct{ global, instance, want string }{
		{"", notify, "0177"},
		{"", "track_script {\nweb\n}", "0177"},
		{"", "", ""},
		{"umask 022", "", ""},
		{"umask 022", notify, "0022"},
		{"umask 0", notify, "0000"},
		{"umask 77", notify, "0115"},
		{"umask 0x3f", notify, "0077"},
		{"umask IWGRP | IROTH|IWOTH", notify, "0026"},
		{"umask 01000", notify, "0177"},
		{"umask private", notify, "0177"},
	} {
		text := "global_defs {\n" + c.global + "\n}\nvrrp_script web {\nscript /etc/keepalived/web.sh\n}\n" +
			"vrrp_instance a {\ninterface eth0\nvirtual_router_id 5\nvirtual_ipaddress {\n10.0.0.9\n}\n" + c.instance + "\n}\n"
		result, err := Import([]Host{{Config: Input{Name: "vm1.conf", Data: []byte(text)}, Address: "10.0.0.1"}}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		cfg, err := config.Vet("-", strings.NewReader(result.Files[0].Text))
		if err != nil {
			t.Fatal(err)
		}
		if cfg.ScriptUmask != c.want {
			t.Errorf("%q and %q: the umask is %q, want %q", c.global, c.instance, cfg.ScriptUmask, c.want)
		}
	}
}
