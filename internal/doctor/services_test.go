package doctor

import (
	"net/netip"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/vipd/vipd/health"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/vip"
)

func TestServicesFindsAnNginxTestThatNeedsTheVIP(t *testing.T) {
	script := func(command ...string) health.Check {
		return health.Check{Name: "config", Probe: health.Script{Command: command}}
	}
	direct, onHolder := script("/usr/sbin/nginx", "-q", "-t"), script("/usr/sbin/nginx", "-t")
	onHolder.Holder = true
	for name, c := range map[string]struct {
		check            health.Check
		listen, nonlocal string
		want             bool
	}{
		"a command":            {direct, "10.11.12.20:80", "0", true},
		"a script":             {script("/etc/vipd/nginx.sh"), "10.11.12.20:80", "0", true},
		"a unit":               {script("/etc/vipd/unit.sh"), "10.11.12.20:80", "0", true},
		"only in comments":     {script("/etc/vipd/check.sh"), "10.11.12.20:80", "0", false},
		"on the holder":        {onHolder, "10.11.12.20:80", "0", false},
		"on all addresses":     {direct, "80", "0", false},
		"with a nonlocal bind": {direct, "10.11.12.20:80", "1", false},
	} {
		t.Run(name, func(t *testing.T) {
			files := fstest.MapFS{}
			for file, text := range map[string]string{
				"etc/nginx/conf.d/site.conf":           "server {\n  listen " + c.listen + ";\n}\n",
				"proc/sys/net/ipv4/ip_nonlocal_bind":   c.nonlocal + "\n",
				"etc/vipd/nginx.sh":                    "#!/bin/sh\nexec nginx -t -q\n",
				"etc/vipd/unit.sh":                     "#!/bin/sh\nexec systemctl start web-check\n",
				"etc/vipd/check.sh":                    testkit.Read(t, "../../deploy/examples/check.sh"),
				"etc/systemd/system/web-check.service": "[Service]\nExecStart=/usr/sbin/nginx -t -q\n",
			} {
				files[file] = &fstest.MapFile{Data: []byte(text)}
			}
			cfg := &config.Config{Checks: []health.Check{c.check}, VIP: vip.Config{Addresses: []vip.Address{{Prefix: netip.MustParsePrefix("10.11.12.20/32")}}}}
			found, err := checkServices(t.Context(), &Host{cfg: cfg, files: files})
			if err != nil || (len(found) == 1) != c.want || c.want && !strings.Contains(found[0].Remedy, "net.ipv4.ip_nonlocal_bind=1") {
				t.Errorf("found %+v, %v; want a finding: %t", found, err, c.want)
			}
		})
	}
}

func TestServicesAcceptsATransparentBindOfTheVIP(t *testing.T) {
	recipe := testkit.Read(t, "../../deploy/examples/haproxy/haproxy.cfg")
	for text, want := range map[string]int{
		recipe: 0,
		"frontend web\n  bind 10.11.12.20:80 transparent name web\n":               0,
		"frontend web\n  bind 10.11.12.20:80\n":                                    1,
		"frontend web\n  bind 10.11.12.20:80 # not transparent\n":                  1,
		"frontend web\n  bind 10.11.12.20:443 ssl crt /etc/transparent.pem\n":      1,
		"frontend web\n  bind 10.11.12.20:80 transparent\n  bind 10.11.12.20:81\n": 1,
	} {
		files := fstest.MapFS{
			"etc/haproxy/haproxy.cfg":                                    {Data: []byte(text)},
			"etc/systemd/system/multi-user.target.wants/haproxy.service": {},
		}
		vips := []vip.Address{{Prefix: netip.MustParsePrefix("10.11.12.20/32")}}
		cfg := &config.Config{VIP: vip.Config{Addresses: vips}}
		if found := (&Host{cfg: cfg, files: files}).inspect(t.Context(), "services"); len(found) != want {
			t.Errorf("found %+v; want %d findings in\n%s", found, want, text)
		}
	}
}
