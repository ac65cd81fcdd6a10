package keepalived

import (
	"fmt"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
)

func TestHostsThatDoNotDifferGetOneFile(t *testing.T) {
	const text = "vrrp_instance a {\ninterface eth0\nvirtual_router_id 5\npriority %d\nvirtual_ipaddress {\n10.0.0.9/24\n}\n}\n"
	for _, test := range []struct {
		priorities [2]int
		network    string
		isShared   bool
	}{
		{[2]int{100, 100}, "10.0.0", true},
		{[2]int{150, 150}, "10.0.0", true},
		{[2]int{150, 100}, "10.0.0", false},
		{[2]int{100, 100}, "10.7.7", false},
	} {
		var hosts []Host
		for i, priority := range test.priorities {
			source := Input{Name: fmt.Sprintf("vm%d.conf", i+1), Data: fmt.Appendf(nil, text, priority)}
			hosts = append(hosts, Host{Config: source, Address: fmt.Sprintf("%s.%d", test.network, i+1)})
		}
		result, err := Import(hosts, Options{})
		if err != nil {
			t.Fatal(err)
		}
		second := result.Files[1].Text
		cfg, err := config.Vet("-", strings.NewReader(second))
		if err != nil {
			t.Fatalf("%v in:\n%s", err, second)
		}
		if (result.Files[0].Text == second) != test.isShared || cfg.NamesIP() == test.isShared || cfg.Node.Priority != test.priorities[1] {
			t.Errorf("%+v:\n%s\n%s", test, result.Files[0].Text, second)
		}
	}
}
