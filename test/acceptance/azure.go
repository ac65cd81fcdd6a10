package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
)

var azureSteps = []step{
	{"boot", (*site).up},
	{"start the models of Azure", inPair((*site).startAzure)},
	{"a blob, and dnf: first boot", inPair(deploys("azure://"+lab.BlobHost+"/vipd", likeRHEL, apacheOnAzure))},
	{"a blob, and dnf: power cut", inPair((*site).cutPower)},
	{"a blob, and dnf: httpd hangs", inPair(hangs("httpd"))},
	{"purge", inPair((*site).purge)},
	{"a pair, and apt: first boot", inPair(deploys("pair://available", likeUbuntu, apacheOnAzure))},
	{"a pair, and apt: power cut", inPair((*site).cutPower)},
	{"purge again", inPair((*site).purge)},
	{"HAProxy: first boot", inPair(deploys("pair://available", "rm -rf /var/www", haproxyOnAzure))},
	{"HAProxy: switchover", inPair((*site).switchOverOnAzure)},
	{"HAProxy: power cut", inPair((*site).cutPower)},
}

// azureService is the templates' parameter "service", and what an operator adds to write_files for it.
type azureService struct{ unit, files string }

var (
	apacheOnAzure  = azureService{}
	haproxyOnAzure = azureService{"haproxy", `  - path: /etc/haproxy/haproxy.cfg
    content: |
      frontend web
        mode http
        bind :80
        timeout client 10s
        http-request return status 200 content-type text/plain lf-string %[hostname]
`}
)

// likeRHEL gives a host RHEL's strict reverse path filter, a curl that lacks an option as that of RHEL 8 does, and a dnf
// that installs Debian's Apache as httpd.service. firewalld is the real one.
const likeRHEL = `echo 'net.ipv4.conf.*.rp_filter = 1' >/etc/sysctl.d/rhel.conf
install /dev/stdin /usr/local/bin/curl <<'END'
#!/bin/sh
case $* in *--retry-all-errors*) exit 2 ;; esac
exec /usr/bin/curl "$@"
END
install /dev/stdin /usr/local/bin/dnf <<'END'
#!/bin/sh -e
[ "$*" = 'install --assumeyes /root/vipd.rpm firewalld httpd' ]
dpkg --install /root/vipd.rpm
apt-get install apache2
systemctl disable --now apache2
cp /lib/systemd/system/apache2.service /etc/systemd/system/httpd.service
systemctl daemon-reload
END`

const likeUbuntu = "rm /usr/local/bin/dnf /usr/local/bin/curl /etc/sysctl.d/rhel.conf /etc/systemd/system/httpd.service && systemctl disable firewalld"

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
// `make verify STAGES=templates` check that the templates fill in such values.
func deploys(vote, image string, service azureService) func(*site, context.Context) error {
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
		}
		for name, value := range map[string]string{
			"secret": clusterSecret, "package_url": "file:///srv/vipd.deb", "package_sha256": strings.Fields(sum)[0],
			"service": service.unit, "service_packages": "",
		} {
			values[name] = base64.StdEncoding.EncodeToString([]byte(value))
		}
		for _, host := range s.hosts {
			data := strings.Replace(string(text), "package_update:", service.files+"package_update:", 1)
			for name, value := range values {
				data = strings.ReplaceAll(data, "${"+name+"}", value)
			}
			if err := perform(ctx, []action{{host, image, ""}, {host, seedScript + data + "END\n", ""}}); err != nil {
				return err
			}
		}
		return s.firstBoot(ctx)
	}
}

func (s *site) switchOverOnAzure(ctx context.Context) error {
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	if _, err := run(ctx, holder, "vipd transfer"); err != nil {
		return err
	}
	_, err = s.moved(ctx, holder)
	return err
}
