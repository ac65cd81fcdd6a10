package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/manual"
)

// keepalivedSetUp installs a host of a pair behind a load balancer with floating IP. The arguments are its state,
// its priority, its address and that of its peer. The notify script never stops httpd, and fails in other states.
const keepalivedSetUp = `set -e
export DEBIAN_FRONTEND=noninteractive
apt install --no-install-recommends apache2 keepalived postfix
hostname >/var/www/html/index.html
systemctl disable --now apache2
systemctl start postfix
ln -s /lib/systemd/system/apache2.service /etc/systemd/system/httpd.service
systemctl daemon-reload
firewall-cmd --add-service=http
firewall-cmd --add-protocol=vrrp
install /dev/stdin /usr/local/sbin/check.sh <<'END'
#!/bin/sh
test -s /var/www/html/index.html
END
install /dev/stdin /usr/local/sbin/notify.sh <<'END'
#!/bin/sh
[ "$3" = MASTER ] && service httpd start
END
cat >/etc/keepalived/keepalived.conf <<'END'
global_defs {
    notification_email { root@localhost }
    smtp_server 127.0.0.1
}
vrrp_script chk_appsvc {
    script /usr/local/sbin/check.sh
    interval 1
    fall 2
    rise 2
}
vrrp_instance VI_1 {
    state %s
    priority %d
    interface eth0
    virtual_router_id 51
    unicast_src_ip %s
    unicast_peer { %s }
    virtual_ipaddress { 10.11.12.20 }
    track_script { chk_appsvc }
    notify /usr/local/sbin/notify.sh
    smtp_alert
}
END
sha256sum /usr/local/sbin/*.sh >/root/scripts.sum
systemctl restart keepalived`

const keepalivedTearDown = `systemctl disable --now vipd
ip route del default
firewall-cmd --reload
rm -f /etc/systemd/system/httpd.service /usr/local/sbin/check.sh /usr/local/sbin/notify.sh
DEBIAN_FRONTEND=noninteractive apt purge vipd apache2 keepalived postfix` + andOwnFiles

// migrate follows docs/keepalived.md and docs/azure.md for a pair under keepalived, whose scripts stay as they are.
// vm3 becomes the witness.
func (s *site) migrate(ctx context.Context) error {
	err := s.Client.IP(fmt.Sprintf("route add %s via %s", floating, s.Balancer.Address))
	if err == nil { // NetworkManager has removed the route to the source of the load balancer's probes
		err = s.everywhere(ctx, "apt install ./vipd_*.deb && firewall-cmd --add-port=7600/tcp --add-port=761/tcp && ip route replace default dev eth0")
	}
	if err == nil {
		err = s.underKeepalived(ctx)
	}
	if err == nil {
		err = s.cutOver(ctx)
	}
	if err == nil {
		err = s.afterTheCutover(ctx)
	}
	return errors.Join(err, s.everywhere(ctx, keepalivedTearDown), s.Client.IP("route del "+floating.String()))
}

// underKeepalived sets the pair up, behind a load balancer that probes the web server.
func (s *site) underKeepalived(ctx context.Context) error {
	balancer := s.StartBalancer(lab.BalancerConfig{Interval: time.Second})
	var err error
	for i, state := range []string{"MASTER", "BACKUP"} {
		if err == nil {
			_, err = run(ctx, s.hosts[i], fmt.Sprintf(keepalivedSetUp, state, 101-i, s.Hosts[i].Address, s.Hosts[1-i].Address))
		}
		if err == nil {
			err = s.servedBy(ctx, s.hosts[0])
		}
	}
	return errors.Join(err, balancer.Stop())
}

func (s *site) servedBy(ctx context.Context, host *lab.System) error {
	return eventually(ctx, 30*time.Second, func() error { return s.serves(ctx, host.Host) })
}

// cutOver imports the files on the witness, adds the probe for the load balancer, and replaces keepalived.
func (s *site) cutOver(ctx context.Context) error {
	master, backup, witness := s.hosts[0], s.hosts[1], s.hosts[2]
	for _, host := range s.hosts[:2] {
		if err := copyFile(ctx, host, "/etc/keepalived/keepalived.conf", witness, host.Host.Name+".conf"); err != nil {
			return err
		}
	}
	review, err := run(ctx, witness, fmt.Sprintf("vipd import vm1.conf vm2.conf --witness %s --to new 2>&1 | grep '^!'", witness.Host.Address))
	namesBoth := strings.Contains(review, "sendmail") && strings.Contains(review, "chk_appsvc")
	if err != nil || strings.Count(review, "\n") != 2 || !namesBoth {
		return errors.Join(err, fmt.Errorf("only the mail server and the check should need a review:\n%s", review))
	}
	for i, name := range []string{"vm1", "vm2", "witness"} {
		if err := copyFile(ctx, witness, "new/"+name+"/vipd.yaml", s.hosts[i], "/etc/vipd/vipd.yaml"); err != nil {
			return err
		}
	}
	const probe = "echo 'probe: {listen: 0.0.0.0:761}' >>/etc/vipd/vipd.yaml"
	err = perform(ctx, []action{
		{host: master, line: probe},
		{host: backup, line: probe},
		{host: witness, line: "vipd check && systemctl enable --now vipd"},
	})
	if err != nil {
		return err
	}
	if err := s.followMigration(ctx, "Cut over"); err != nil {
		return err
	}
	token, err := run(ctx, master, "vipd token create")
	if err != nil {
		return err
	}
	join := fmt.Sprintf("vipd join %s --token %s", master.Host.Address, manual.Token.FindString(token))
	_, err = run(ctx, witness, join)
	return err
}

func copyFile(ctx context.Context, from *lab.System, source string, to *lab.System, target string) error {
	text, err := run(ctx, from, "cat "+source)
	if err == nil {
		_, err = run(ctx, to, "cat >"+target+" <<'END'\n"+text+"END")
	}
	return err
}

// afterTheCutover fails the check on the preferred host, behind a load balancer that probes vipd. Both hosts must
// mail their state changes.
func (s *site) afterTheCutover(ctx context.Context) error {
	master, backup := s.hosts[0], s.hosts[1]
	balancer := s.StartBalancer(lab.BalancerConfig{Port: 761, Interval: time.Second})
	defer balancer.Stop()
	if err := s.servedBy(ctx, master); err != nil {
		return err
	}
	if _, err := s.whole(ctx); err != nil {
		return err
	}
	if _, err := run(ctx, master, "rm /var/www/html/index.html"); err != nil {
		return err
	}
	if err := s.servedBy(ctx, backup); err != nil {
		return err
	}
	for host, state := range map[*lab.System]string{master: "FAULT", backup: "MASTER"} {
		line := fmt.Sprintf(`sha256sum --check scripts.sum && grep -F 'Subject: [%s] vipd instance VI_1 - Entering %s state' /var/mail/root`, host.Host.Name, state)
		if err := eventually(ctx, 30*time.Second, func() error { _, err := run(ctx, host, line); return err }); err != nil {
			return err
		}
	}
	return mailIsSafe(ctx, backup)
}

// mailIsSafe gives the mail hook a message that tries to add a recipient, and looks at what Postfix delivers.
func mailIsSafe(ctx context.Context, host *lab.System) error {
	const send = `text=$(printf 'x\r\nBcc: daemon@localhost\n.\nlast line')
VIPD_EVENT=hook_failed VIPD_REASON=$text VIPD_JSON=$text /usr/share/vipd/event-mail.sh nobody@localhost INSTANCE "$text" EVENT 100`
	const delivered = `cat /var/mail/nobody; grep -q '^last line' /var/mail/nobody && ! sed '/^$/q' /var/mail/nobody | grep -q ^Bcc && [ ! -e /var/mail/daemon ]`
	if _, err := run(ctx, host, send); err != nil {
		return err
	}
	return eventually(ctx, 30*time.Second, func() error { _, err := run(ctx, host, delivered); return err })
}
