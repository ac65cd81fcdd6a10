package config

import (
	"fmt"
	"strings"
	"testing"
)

func withItems(items string) (*Config, error) {
	return parse("vipd.yaml", []byte("node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [192.0.2.10]}\nservices:"+items+"\n"), "vm1")
}

func TestOCFItemsAreAcceptedOrRefused(t *testing.T) {
	const disk = "{ocf: heartbeat:Filesystem, params: {device: /dev/sdb, directory: /srv, fstype: ext4}"
	for items, want := range map[string]string{
		"[{ocf: heartbeat:Dummy}, {ocf: 'ocf:heartbeat:Dummy', name: b}, app]":      "",
		"[" + disk + "}]\nhooks: {fence: /bin/true}":                                "",
		"[" + disk + ", allow_unfenced: true}]":                                     "",
		"[{ocf: heartbeat:Filesystem, params: {fstype: nfs4}}]":                     "",
		"[{ocf: heartbeat:Filesystem, params: {fstype: none, options: 'ro,bind'}}]": "",
		"[{ocf: heartbeat:pgsql, params: {rep_mode: none}}]":                        "",
		"[" + disk + "}]": "vipd.yaml:3:18: services[0].ocf: heartbeat:Filesystem uses storage",
		"[" + disk + "}]\nhooks: {fence: /bin/true, fence_failure: proceed}":             "even if fencing fails",
		"[{ocf: heartbeat:Dummy}, {ocf: heartbeat:Dummy}]":                               "give each OCF item its own name",
		"[{ocf: heartbeat:Dummy}]\nsandbox_scripts: true":                                "cannot run in the sandbox",
		"[{ocf: heartbeat:Dummy, unit: a}]":                                              "does not go with ocf",
		"[{unit: a, params: {a: b}}]":                                                    "has no effect without ocf",
		"[{ocf: a:b, check_level: 0}, {ocf: a:c, check_level: '10'}]":                    "",
		"[{ocf: a:b, check_level: 5}]":                                                   `"5" is not 0, 10 or 20`,
		"[{unit: a, check_level: 10}]":                                                   "has no effect without ocf",
		"[{ocf: Dummy}]":                                                                 "write PROVIDER:TYPE",
		"[{ocf: 'heartbeat:../../x'}]":                                                   "is not the name of an agent",
		"[{ocf: heartbeat:IPaddr2}]":                                                     "vip.addresses",
		"[{ocf: heartbeat:awseip}]":                                                      "use the key cloud",
		"[{ocf: linbit:drbd}]":                                                           "is promotable",
		"[{ocf: pacemaker:ping}]":                                                        "needs Pacemaker",
		"[{ocf: heartbeat:pgsql, params: {rep_mode: sync}}]":                             "is for replication",
		"[{ocf: heartbeat:mysql, params: {replication_user: a}}]":                        "is for replication",
		"[{ocf: heartbeat:Dummy, params: {CRM_meta_clone_max: 2}}]":                      "set by the cluster manager",
		"[{ocf: heartbeat:Dummy, params: {'a=b': c}}]":                                   "not the name of a parameter",
		`[{ocf: heartbeat:Dummy, params: {a: "b\0"}}]`:                                   "is not a text",
		"[{ocf: heartbeat:Filesystem, params: {fstype: tmpfs, options: ro,noatime}}]":    "put a value with a comma in quotes",
		"[{ocf: heartbeat:LVM-activate, params: {vg_access_mode: lvmlockd}}]\nhooks: {}": "lock manager",
	} {
		if _, err := withItems(" " + items); want == "" && err != nil || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", items, err, want)
		}
	}
}

func TestOCFParametersAreInNoMessage(t *testing.T) {
	for _, items := range []string{
		" [{ocf: a:b, params: {x: m4rker, y: 'm4rker}, z: m4rker'}, wrong: 1}, {ocf: a:c, params: {x: m4rker}}]",
		" [{ocf: a:b, params: m4rker}]",
		" [{ocf: a:b, params: {x: a,m4rker}}]",
		" [{ocf: a:b, params: {x: [m4rker]}}]",
		" [{ocf: a:b, params: {x: \"m4rker}}]",
		"\n  - ocf: a:b\n    params:\n      x: m4rker\n      x: m4rker",
		"\n  - params:\n      x: @m4rker\n    ocf: a:b",
		"\n  - {ocf: a:b, params: {x: 1,\n      x: m4rker}}",
	} {
		if _, err := withItems(items); err == nil || strings.Contains(err.Error(), "m4rker") {
			t.Errorf("%s: %v", items, err)
		}
	}
	before, _ := withItems(" [{ocf: a:b, params: {x: m4rker, options: 'user=a,password=m4rker2'}}]")
	after, _ := withItems(" [{ocf: a:b, params: {x: m4rker3, options: 'user=a,password=m4rker2'}}]")
	file, err := before.Redacted()
	changes := Difference(before, after)
	all := fmt.Sprint(file, changes, ServiceText(before.Services[0]), before.Redact()("mount -o password=m4rker2"))
	if err != nil || len(changes) != 1 || changes[0].Key != "services[b].params.x" || strings.Contains(all, "m4rker") {
		t.Errorf("%v: %s", err, all)
	}
}

func TestCheckLevelIsAChangeOfTheSameResource(t *testing.T) {
	before, _ := withItems(" [{ocf: a:b}]")
	after, err := withItems(" [{ocf: a:b, check_level: 20}]")
	if err != nil {
		t.Fatal(err)
	}
	res, changes := after.Services[0].OCF, Difference(before, after)
	if res.CheckLevel != 20 || !res.Same(before.Services[0].OCF) || len(changes) != 1 || !strings.HasSuffix(changes[0].To, "check_level 20") {
		t.Errorf("got %+v, and the changes %v", res, changes)
	}
}
