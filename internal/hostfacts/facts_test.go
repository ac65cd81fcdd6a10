package hostfacts

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
)

func TestStatusGetsWhatIsCertainAndNoAdvice(t *testing.T) {
	const enabled = "etc/systemd/system/multi-user.target.wants/nginx.service"
	const script = "checks: [{name: web, script: /etc/check}]"
	nginx := map[string]string{enabled: "", "etc/nginx/site": "listen 192.0.2.10:80;\n"}
	ipvs := func(forward string) map[string]string {
		return map[string]string{"proc/net/ip_vs": "TCP  C000020A:0050 rr\n  -> 0A0B0C05:0050 " + forward + " 1 0 0\n"}
	}
	for name, c := range map[string]struct {
		keys, failed string
		files        map[string]string
		want         diag.Code
	}{
		"a service has failed":        {failed: "nginx.service", files: nginx, want: diag.CodeServiceNeedsVIP},
		"it runs":                     {files: nginx},
		"a failover may start it":     {keys: "hooks: {master: /bin/true}", failed: "nginx.service", files: nginx},
		"a member is a real server":   {files: ipvs("Route"), want: diag.CodeMemberIsRealServer},
		"with NAT":                    {files: ipvs("Masq")},
		"a check stops keepalived":    {keys: script, files: map[string]string{"etc/check": "systemctl stop keepalived"}, want: diag.CodeFailoverUnverified},
		"a check reloads it":          {keys: script, files: map[string]string{"etc/check": "systemctl reload keepalived"}},
		"another host's admin.listen": {keys: "admin: {listen: '192.0.2.99:7610'}", want: diag.CodeAdminUnusable},
		"admin.listen on all":         {keys: "admin: {listen: '0.0.0.0:7610'}"},
		"admin.listen on loopback":    {keys: "admin: {listen: '127.0.0.2:7610'}"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, err := config.Vet("-", strings.NewReader("node: {name: vm1, address: 10.11.12.4}\n"+
				"vip: {interface: absent0, addresses: [192.0.2.10]}\n"+c.keys))
			if err != nil {
				t.Fatal(err)
			}
			files := fstest.MapFS{}
			for file, text := range c.files {
				files[file] = &fstest.MapFile{Data: []byte(text)}
			}
			h := Of(cfg, files)
			h.Members = map[netip.Addr]string{netip.MustParseAddr("10.11.12.5"): "vm2"}
			h.FailedUnits = func(context.Context) ([]string, error) { return []string{c.failed}, nil }
			var got []string
			for _, p := range h.SelfCheck(t.Context()).Findings {
				got = append(got, string(p.Code))
				if !strings.Contains(p.Text, "vm1") {
					t.Errorf("other hosts could not tell whose problem this is: %s", p.Text)
				}
			}
			if !slices.Equal(got, strings.Fields(string(c.want))) {
				t.Errorf("got %v, want %q", got, c.want)
			}
		})
	}
}

func TestPrefixOfAVIPIsComparedWithTheWidestSubnetThatItOverlaps(t *testing.T) {
	for subnets, want := range map[string]bool{
		"":                              false,
		"198.51.100.4/28":               false,
		"203.0.113.4/24":                false,
		"203.0.113.4/28":                true,
		"203.0.113.4/28 203.0.113.5/24": false,
	} {
		var prefixes []netip.Prefix
		for text := range strings.FieldsSeq(subnets) {
			prefixes = append(prefixes, netip.MustParsePrefix(text))
		}
		if _, got := narrowerSubnet(netip.MustParsePrefix("203.0.113.10/24"), prefixes); got != want {
			t.Errorf("beside %s: got %t", subnets, got)
		}
	}
}
