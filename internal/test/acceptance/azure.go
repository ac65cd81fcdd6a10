package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/test/lab"
)

var azureSteps = []step{
	{"boot", (*site).up},
	{"start the models of Azure", inPair((*site).startAzure)},
	{"a blob, and dnf: first boot", inPair(deploys("azure://"+lab.BlobHost+"/vipd", likeRHEL))},
	{"a blob, and dnf: power cut", inPair((*site).cutPower)},
	{"a blob, and dnf: httpd hangs", inPair(hangs("httpd"))},
	{"purge", inPair((*site).purge)},
	{"a pair, and apt: first boot", inPair(deploys("pair://available", likeUbuntu))},
	{"a pair, and apt: power cut", inPair((*site).cutPower)},
}

// likeRHEL gives a host RHEL's strict reverse path filter, and a dnf that installs Debian's Apache as httpd.service.
// firewalld is the real one.
const likeRHEL = `echo 'net.ipv4.conf.*.rp_filter = 1' >/etc/sysctl.d/rhel.conf
install /dev/stdin /usr/local/bin/dnf <<'END'
#!/bin/sh -e
[ "$*" = 'install --assumeyes /root/vipd.rpm firewalld httpd' ]
dpkg --install /root/vipd.rpm
apt-get install apache2
systemctl disable --now apache2
cp /lib/systemd/system/apache2.service /etc/systemd/system/httpd.service
systemctl daemon-reload
END`

const likeUbuntu = "rm /usr/local/bin/dnf /etc/sysctl.d/rhel.conf /etc/systemd/system/httpd.service && systemctl disable firewalld"

const azureNetwork = `set -e
apt install curl
nmcli connection modify eth0 +ipv4.routes '168.63.129.16/32, %s/32'
echo '%s %s' >>/etc/hosts
echo '%s' >/etc/ssl/certs/blob.pem`

func (s *site) startAzure(ctx context.Context) error {
	if _, err := s.StartMetadataService(); err != nil {
		return err
	}
	certificate, err := s.StartBlobService()
	if err != nil {
		return err
	}
	s.StartBalancer(lab.BalancerConfig{Port: 761, Interval: time.Second})
	return errors.Join(
		s.Client.IP(fmt.Sprintf("route add %s via %s", floating, s.Balancer.Address)),
		s.everywhere(ctx, fmt.Sprintf(azureNetwork, lab.MetadataAddress, s.Balancer.Address, lab.BlobHost, certificate)),
	)
}

// deploys returns a step that prepares the image, and boots it with the templates' cloud-init. The tests of deploy and
// `make templates` check that the templates fill in such values.
func deploys(vote, image string) func(*site, context.Context) error {
	return func(s *site, ctx context.Context) error {
		text, err := os.ReadFile("deploy/azure/cloud-init.yaml")
		if err != nil {
			return err
		}
		sum, err := run(ctx, s.hosts[0], "sha256sum vipd_*.deb")
		if err != nil {
			return err
		}
		values := map[string]string{
			"members": "10.11.12.4, 10.11.12.5", "floating": floating.String(), "service_port": "80", "witness": "{url: '" + vote + "'}",
			"secret": clusterSecret, "package_url": "file:///srv/vipd.deb", "package_sha256": strings.Fields(sum)[0],
		}
		for _, host := range s.hosts {
			values["address"] = host.Host.Address.String()
			data := os.Expand(string(text), func(name string) string { return values[name] })
			if err := perform(ctx, []action{{host, image, ""}, {host, seedScript + data + "END\n", ""}}); err != nil {
				return err
			}
		}
		return s.firstBoot(ctx)
	}
}
