package main

import (
	"context"
	"os"
	"strings"
	"time"
)

// seedScript makes a host a new machine of a cloud. The file with the user data follows.
const seedScript = `set -e
cp vipd_*.deb /srv/vipd.deb
apt install cloud-init
# Debian orders cloud-init before sysinit.target and firewalld after it, which makes a cycle.
sed /^Before=sysinit.target/d /lib/systemd/system/cloud-init.service >/etc/systemd/system/cloud-init.service
echo '{network: {config: disabled}, datasource_list: [NoCloud]}' >/etc/cloud/cloud.cfg.d/lab.cfg
mkdir -p /var/lib/cloud/seed/nocloud
cd /var/lib/cloud/seed/nocloud
echo "{instance-id: i-$(date +%s%N), local-hostname: $(hostname)}" >meta-data
cat >user-data <<'END'
`

// cloudInit boots the hosts as new machines of a cloud, which get all that they need to know from
// deploy/cloud-init.yaml.
func (s *site) cloudInit(ctx context.Context) error {
	text, err := os.ReadFile("deploy/cloud-init.yaml")
	if err != nil {
		return err
	}
	data := strings.NewReplacer("SECRET", clusterSecret, "https://example.org/", "file:///srv/").Replace(string(text))
	if len(s.hosts) == 2 {
		data = strings.NewReplacer(", 10.11.12.6", "", "# witness:", "witness:").Replace(data)
	}
	if err := s.everywhere(ctx, seedScript+data+"END\n"); err != nil {
		return err
	}
	return s.firstBoot(ctx)
}

var clusterSecret = strings.Repeat("5ec2e7", 12)

// firstBoot follows [seedScript].
func (s *site) firstBoot(ctx context.Context) error {
	for _, host := range s.hosts {
		if err := s.shutDown(ctx, host, "reboot"); err != nil {
			return err
		}
		if err := s.powerOn(ctx, host); err != nil {
			return err
		}
	}
	for _, host := range s.hosts {
		err := eventually(ctx, 5*time.Minute, func() error {
			_, err := run(ctx, host, "tail /var/log/cloud-init-output.log; vipd leader")
			return err
		})
		if err != nil {
			return err
		}
	}
	return s.inTurn(ctx, func() error { return s.haveOneFile(ctx) })
}
