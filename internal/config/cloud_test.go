package config

import (
	"fmt"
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

func TestElasticIPsThatWouldDisplaceEachOtherAreRefused(t *testing.T) {
	const file = `node: {address: 10.0.0.4}
groups:
  a: {vip: {interface: eth0, addresses: [10.0.0.8]}, cloud: {aws: {elastic_ip: eipalloc-1}}}
  b: {vip: %s, cloud: {aws: %s}}
`
	const eth0, eth1 = "{interface: eth0, addresses: [10.0.0.9]}", "{interface: eth1, addresses: [10.0.1.9]}"
	for _, test := range []struct{ vip, aws, want string }{
		{eth0, "{elastic_ip: eipalloc-2}", "would displace groups.a.cloud.aws.elastic_ip"},
		{"{addresses: none}", "{elastic_ip: eipalloc-2}", "would displace"},
		{eth1, "{elastic_ip: eipalloc-1}", "is also in groups.a"},
		{eth1, "{elastic_ip: eipalloc-2}", "<nil>"},
		{eth0, "{elastic_ip: eipalloc-2, network_interface: eni-2}", "<nil>"},
		{eth0, "{}", "<nil>"},
	} {
		if _, err := parse("vipd.yaml", fmt.Appendf(nil, file, test.vip, test.aws), "vm1"); !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s %s: got %v, want %s", test.vip, test.aws, err, test.want)
		}
	}
}
