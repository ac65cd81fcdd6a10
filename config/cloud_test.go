package config

import (
	"strings"
	"testing"
)

func TestCloudIsValidated(t *testing.T) {
	const v4, v6, none = "{interface: eth0, addresses: [10.0.1.100]}", `{interface: eth0, addresses: ["fd00::1"]}`, "{addresses: none}"
	for _, test := range []struct{ vip, cloud, want string }{
		{v4, "{script: /bin/cloud -v, interval: 5s}", "/bin/cloud -v; interval 5s, timeout 2m"},
		{v4, "{aws: {}}", "AWS, secondary private IPs; interval 30s"},
		{v6, "{aws: {route_tables: [rtb-1, rtb-2], region: eu-west-1}}", "routes in rtb-1, rtb-2; region eu-west-1"},
		{none, "{aws: {elastic_ip: eipalloc-1}}", "Elastic IP eipalloc-1"},
		{v4, "{}", "has neither script nor aws"},
		{v4, "{script: /bin/cloud, aws: {}}", "either script or aws"},
		{v4, "{script: cloud.sh}", "cloud.script"},
		{v4, "{script: /bin/cloud, interval: 0s}", "cloud.interval"},
		{v4, "{aws: {route_tables: []}}", "there are 0 route tables"},
		{v4, "{aws: {route_tables: [rtb-1, rtb-1]}}", "duplicate"},
		{v4, "{aws: {elastic_ip: 192.0.2.1}}", "is not an allocation ID"},
		{v4, `{aws: {endpoint: "https://user@host"}}`, "without a user"},
		{v6, "{aws: {}}", "cannot reassign fd00::1"},
		{none, "{aws: {route_tables: [rtb-1]}}", "nothing to move"},
	} {
		c, err := parse("vipd.yaml", []byte("node: {address: 10.0.1.4}\ngroups:\n  web:\n    vip: "+test.vip+"\n    cloud: "+test.cloud), "vm1")
		var got string
		if err != nil {
			got = err.Error()
		} else {
			got = CloudText(*c.Groups[0].Cloud)
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%s: got %s, want %s", test.cloud, got, test.want)
		}
	}
}
