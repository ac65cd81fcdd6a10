package serviceport

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/netstate"
)

// sockets parses entries of the form IP:PORT. Those between two semicolons have one control group.
func sockets(text string) (all []netstate.Listener) {
	group := uint64(0)
	for ofOne := range strings.SplitSeq(text, ";") {
		group++
		for at := range strings.FieldsSeq(strings.ReplaceAll(ofOne, "*", "0.0.0.0")) {
			all = append(all, netstate.Listener{At: netip.MustParseAddrPort(at), Group: group})
		}
	}
	return all
}

func TestList(t *testing.T) {
	const host = "*:22 [::]:22; *:9100; *:41234; *:7610 *:7600; "
	for name, c := range map[string]struct {
		file, sockets     string
		ofUnits, ofOthers []uint16
		want              string // a guess has a question mark
	}{
		"nothing but the host's agents": {},
		"HAProxy with a check on loopback": {
			file:    "checks: [{name: h, http: {url: 'http://127.0.0.1:8404/'}}]",
			sockets: "127.0.0.1:8404 192.0.2.20:3306 *:6432", want: "3306 6432",
		},
		"Patroni": {
			file:    "checks: [{name: p, http: {url: 'http://192.0.2.4:8008/'}}]",
			sockets: "192.0.2.4:8008 *:5432; *:25", want: "5432 25?",
		},
		"a web server of a script":  {sockets: "*:443 *:80 *:70; *:25", want: "80 443 70 25?"},
		"a database of a script":    {sockets: "*:5432", want: "5432?"},
		"SSH as the service":        {file: "checks: [{name: s, tcp: 22}]", want: "22"},
		"drill.probe":               {file: "drill: {probe: 443}", sockets: "*:80 *:443", want: "443"},
		"a load balancer's probe":   {file: "probe: {listen: '0.0.0.0:80'}", sockets: "*:80"},
		"only the node IP, or IPv6": {sockets: "192.0.2.4:80 [2001:db8::4]:443"},
		"units": {
			file:    "services: [{unit: app, liveness: 8080}]",
			sockets: "*:1099 *:8080 *:39001; *:80", ofUnits: []uint16{1099, 8080, 39001}, want: "8080 1099",
		},
		"a port that the unit has left": {
			file: "services: [{unit: app, liveness: 80}]", sockets: "*:8080", ofUnits: []uint16{8080}, want: "8080",
		},
		"another group's unit": {sockets: "*:80; *:5432", ofOthers: []uint16{80}, want: "5432?"},
	} {
		file := filepath.Join(t.TempDir(), "vipd.yaml")
		text := "node: {address: 192.0.2.4}\nadmin: {listen: '0.0.0.0:7610'}\nvip: {interface: eth0, addresses: [192.0.2.20]}\n"
		if err := os.WriteFile(file, []byte(text+c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, err := config.Load(file)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var got []string
		for _, p := range (Host{cfg, cfg, sockets(host + c.sockets), c.ofUnits, c.ofOthers}).List() {
			got = append(got, fmt.Sprint(p.At.Port())+map[bool]string{true: "?"}[p.IsGuess])
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
