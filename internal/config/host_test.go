package config

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// vm1 has three links, one of them a loopback link by another name.
func vm1() host {
	return host{
		links: map[string]net.Flags{"lo": net.FlagLoopback, "eth0": net.FlagUp, "self0": net.FlagLoopback},
		addresses: []netip.Addr{
			netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("10.11.12.4"),
			netip.MustParseAddr("::1"), netip.MustParseAddr("fe80::4"), netip.MustParseAddr("fd00::4"),
			netip.MustParseAddr("198.51.100.126"), // a floating address that is on this host now
		},
	}
}

func TestAHostIsRefusedWithThisText(t *testing.T) {
	folder := t.TempDir()
	plain := filepath.Join(folder, "notify.sh")
	if err := os.WriteFile(plain, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, "windows.sh"), []byte("#!/bin/sh\r\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	tests := map[string]struct{ file, want string }{
		"another host's address": {
			"node: {address: 10.11.12.5}\nvip: {interface: eth0, addresses: [198.51.100.126]}\n",
			`vipd.yaml:1:17: node.address: 10.11.12.5 is not an address of this host
    node: {address: 10.11.12.5}
                    ^
hint: this host has 10.11.12.4, fd00::4; without an IP here, the file fits all hosts`,
		},
		"one missing link for two addresses": {
			"node: {address: 10.11.12.4}\nvip: {interface: ens3, addresses: [198.51.100.126, 198.51.100.127]}\n",
			`vipd.yaml:2:18: vip.interface: this host has no interface "ens3"
    vip: {interface: ens3, addresses: [198.51.100.126, 198.51.100.127]}
                     ^
hint: this host has eth0, lo, self0`,
		},
		"a misspelled link": {
			"node: {address: 10.11.12.4}\nvip: {addresses: [{address: 198.51.100.126, interface: eth1}]}\n",
			`vipd.yaml:2:56: vip.addresses[0].interface: this host has no interface "eth1"
    vip: {addresses: [{address: 198.51.100.126, interface: eth1}]}
                                                           ^
hint: did you mean eth0?`,
		},
		"a prefix on a loopback link that is not called lo": {
			"node: {address: 10.11.12.4}\nvip: {interface: self0, addresses: [198.51.100.126, 198.51.100.127/24]}\n",
			`vipd.yaml:2:53: vip.addresses[1]: on self0 the kernel takes all of 198.51.100.0/24 for this host, ` +
				`which would cut it off from every other host in there, its peers included
    vip: {interface: self0, addresses: [198.51.100.126, 198.51.100.127/24]}
                                                        ^
hint: write 198.51.100.127, which means 198.51.100.127/32`,
		},
		"a data directory that is a file": {
			"node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [198.51.100.126]}\ndata_dir: DIR/notify.sh\n",
			`vipd.yaml:3:11: data_dir: "DIR/notify.sh" is not a directory
    data_dir: DIR/notify.sh
              ^
hint: name a directory that only vipd uses, or leave data_dir out`,
		},
		"a data directory below a file": {
			"node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [198.51.100.126]}\ndata_dir: DIR/notify.sh/x\n",
			`vipd.yaml:3:11: data_dir: "DIR/notify.sh/x" is not a directory
    data_dir: DIR/notify.sh/x
              ^
hint: name a directory that only vipd uses, or leave data_dir out`,
		},
		"a script from Windows": {
			"node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [198.51.100.126]}\nhooks: {notify: DIR/windows.sh}\n",
			`vipd.yaml:3:17: hooks.notify: the lines of "DIR/windows.sh" end as on Windows, and Linux looks for an interpreter of the name "/bin/sh\r"
    hooks: {notify: DIR/windows.sh}
                    ^
hint: sed -i 's/\r$//' DIR/windows.sh`,
		},
		"a probe on another host's address": {
			"node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [198.51.100.126]}\nprobe: {listen: 10.11.12.5:761}\n",
			`vipd.yaml:3:17: probe.listen: 10.11.12.5 is not an address of this host
    probe: {listen: 10.11.12.5:761}
                    ^
hint: write only the port, 761, which means each host's own address`,
		},
		"what checks need and is not here": {
			"node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [198.51.100.126]}\n" +
				"checks:\n" +
				"  - {name: a, link: eth1}\n" +
				"  - {name: b, http: {url: 'https://[::1]/', tls: {ca: DIR/none.pem}}}\n" +
				"  - {name: c, http: {url: 'https://[::1]/', tls: {ca: DIR/notify.sh}}}\n" +
				"  - {name: d, http: {url: 'https://[::1]/'}}\n" +
				"  - {name: e, file: DIR/none}\n" +
				"  - {name: f, link: wg0, when: holder}\n" + // the MASTER hook may create it
				"  - name: g\n    http:\n      url: https://[::1]/\n" +
				"      tls: {certificate: DIR/notify.sh, key: /none.key}\n",
			`vipd.yaml:4:21: checks[0].link: this host has no interface "eth1"
      - {name: a, link: eth1}
                        ^
hint: did you mean eth0?

vipd.yaml:5:55: checks[1].http.tls.ca: "DIR/none.pem" cannot be read: no such file or directory
      - {name: b, http: {url: 'https://[::1]/', tls: {ca: DIR/none.pem}}}
                                                          ^
hint: put the certificates there, or fix the path

vipd.yaml:6:55: checks[2].http.tls.ca: "DIR/notify.sh" holds no certificate in PEM form
      - {name: c, http: {url: 'https://[::1]/', tls: {ca: DIR/notify.sh}}}
                                                          ^
hint: write the path of a file with lines -----BEGIN CERTIFICATE-----

vipd.yaml:13:26: checks[6].http.tls.certificate: cannot be used with the key "/none.key": open /none.key: no such file or directory
          tls: {certificate: DIR/notify.sh, key: /none.key}
                             ^
hint: both must be in PEM form, the key without a password, and belong to the user that runs vipd`,
		},
		"scripts that nobody can start": {
			"node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [198.51.100.126]}\n" +
				"checks:\n" +
				"  - {name: a, script: DIR/none.sh}\n" +
				"  - {name: b, script: [DIR/none.sh --fast]}\n" +
				"  - {name: c, script: DIR}\n" +
				"  - {name: d, script: DIR/notify.sh/x}\n" +
				"hooks:\n" +
				"  notify: DIR/notify.sh\n" +
				"  prepare: DIR/prepare.sh\n" +
				"  fence: [DIR, vm1]\n",
			`vipd.yaml:4:23: checks[0].script: "DIR/none.sh" does not exist
      - {name: a, script: DIR/none.sh}
                          ^
hint: put the script there, or correct the path

vipd.yaml:5:24: checks[1].script: "DIR/none.sh --fast" does not exist
      - {name: b, script: [DIR/none.sh --fast]}
                           ^
hint: in a list, every word is an item of its own: [/etc/vipd/check.sh, --fast]

vipd.yaml:6:23: checks[2].script: "DIR" is not a file
      - {name: c, script: DIR}
                          ^
hint: write the path of a program

vipd.yaml:7:23: checks[3].script: "DIR/notify.sh/x" cannot be accessed: not a directory
      - {name: d, script: DIR/notify.sh/x}
                          ^
hint: every directory in the path must be accessible

vipd.yaml:9:11: hooks.notify: "DIR/notify.sh" is not executable
      notify: DIR/notify.sh
              ^
hint: chmod +x DIR/notify.sh

vipd.yaml:10:12: hooks.prepare: "DIR/prepare.sh" does not exist
      prepare: DIR/prepare.sh
               ^
hint: put the script there, or correct the path

vipd.yaml:11:11: hooks.fence: "DIR" is not a file
      fence: [DIR, vm1]
              ^
hint: write the path of a program`,
		},
	}
	short := filepath.Join(os.TempDir(), fmt.Sprintf("vipd%d", os.Getpid())) // messages cut long paths
	if err := os.Symlink(folder, short); err != nil {
		t.Fatal(err)
	}
	defer os.Remove(short)
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			err := accepted(t, strings.ReplaceAll(test.file, "DIR", short)).checkAgainst(vm1())
			if err == nil {
				t.Fatal("accepted")
			}
			if diff := cmp.Diff(test.want, strings.ReplaceAll(err.Error(), short, "DIR")); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func TestAProbeMayListenOnAllAddressesAndOnALoopbackOne(t *testing.T) {
	for _, listen := range []string{"0.0.0.0:761", "'[::]:761'", "127.0.0.2:761"} {
		c := accepted(t, "node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [198.51.100.126]}\nprobe: {listen: "+listen+"}\n")
		if err := c.checkAgainst(vm1()); err != nil {
			t.Error(err)
		}
	}
}

func TestAWitnessNeedsOnlyAnAddress(t *testing.T) {
	if err := accepted(t, "node: {address: 10.11.12.4, witness: true}\n").checkAgainst(vm1()); err != nil {
		t.Error(err)
	}
}

func TestAHostWithoutAnAddressIsToldSo(t *testing.T) {
	c := accepted(t, "node: {address: 10.11.12.4}\nvip: {interface: lo, addresses: [198.51.100.126]}\n")
	err := c.checkAgainst(host{links: vm1().links, addresses: []netip.Addr{netip.MustParseAddr("127.0.0.1")}})
	if err == nil || !strings.Contains(err.Error(), "hint: this host has no address yet that its peers could reach") {
		t.Error(err)
	}
}

func TestThisHostIsSeenAsItIs(t *testing.T) {
	c := accepted(t, "node: {address: 192.0.2.1}\nvip: {interface: lo, addresses: [192.0.2.10, {address: 192.0.2.11, interface: nolinkhere}]}\n")
	err := c.CheckHost()
	if err == nil {
		t.Fatal("accepted on a host without that address and that link")
	}
	if len(problems(t, err)) != 2 {
		t.Fatalf("lo is on every host, and the others are not here: %v", err)
	}
}

func accepted(t *testing.T, text string) *Config {
	t.Helper()
	c, err := parse("vipd.yaml", []byte(text), hostname)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
