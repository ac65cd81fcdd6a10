package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// scriptsSetUp configures a second instance with one host, whose scripts do what the daemon's sandbox forbids. The
// hook appends the name of each command that has worked to /run/scripts/done. It exits with 0 in any case.
const scriptsSetUp = `set -e
mkdir -p /run/scripts/mnt
setsid setpriv --reuid nobody --regid nogroup --clear-groups sleep 1000 </dev/null >/dev/null 2>&1 &
echo $! >/run/scripts/other
cat >/etc/vipd/privileged.sh <<'END'
#!/bin/sh
exec >/run/scripts/done
su -s /bin/sh nobody -c true && echo su
mount -t tmpfs none /run/scripts/mnt && nsenter -t 1 -m mountpoint -q /run/scripts/mnt && umount /run/scripts/mnt && echo mount
sysctl -qw net.ipv4.ip_forward=$(sysctl -n net.ipv4.ip_forward) && [ -w /proc/sys/net/ipv4/ip_forward ] && echo sysctl
touch /etc/vipd/written && rm /etc/vipd/written && echo etc
kill -0 $(cat /run/scripts/other) && echo kill
echo end
END
chmod 755 /etc/vipd/privileged.sh
cat >/etc/vipd/scripts.yaml <<'END'
node: {address: "%s:7609"}
vip: {addresses: none}
hooks: {master: /etc/vipd/privileged.sh}
checks: [{name: user, user: nobody, timeout: 10s, script: [/bin/sh, -c, '[ "$(id -un)" = nobody ]']}]
END
systemctl start vipd@scripts
vipd init --config /etc/vipd/scripts.yaml`

const scriptsTearDown = `systemctl stop vipd@scripts vipd-close@scripts
vipd release --config /etc/vipd/scripts.yaml
kill $(cat /run/scripts/other)
rm -rf /run/scripts /etc/vipd/scripts.yaml /etc/vipd/privileged.sh /var/lib/vipd/scripts`

// scripts runs scripts that need all of root's privileges under the shipped units, and then in the sandbox.
func (s *site) scripts(ctx context.Context) error {
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	host := s.others(holder)[0]
	err = privilegedScripts(ctx, host)
	_, left := run(ctx, host, scriptsTearDown)
	_, unhealthy := s.whole(ctx)
	return errors.Join(err, left, unhealthy)
}

func privilegedScripts(ctx context.Context, host *lab.System) error {
	const file = " --config /etc/vipd/scripts.yaml"
	for _, step := range []struct{ do, until string }{
		{
			fmt.Sprintf(scriptsSetUp, host.Host.Address),
			`cat /run/scripts/done; [ "$(echo $(cat /run/scripts/done))" = 'su mount sysctl etc kill end' ]`,
		},
		{
			`grep -P 'NoNewPrivs:\t1' /proc/$(systemctl show -P MainPID vipd@scripts)/status`,
			`vipd status -o json` + file + ` | tee /dev/stderr | tr -d ' \n' | grep '"name":"user"[^}]*"healthy":true' | grep -qv '"script_'`,
		},
		{
			`sed -i 's/^checks:.*/sandbox_scripts: true/' /etc/vipd/scripts.yaml && systemctl restart vipd@scripts`,
			`cat /run/scripts/done; [ "$(cat /run/scripts/done)" = end ] && vipd status -o json` + file + ` | grep -q '"script_denied"'`,
		},
		{`vipd doctor` + file + ` | grep -q sandbox`, `! systemctl is-failed vipd-scripts@scripts`},
	} {
		if _, err := run(ctx, host, step.do); err != nil {
			return err
		}
		if err := eventually(ctx, 30*time.Second, func() error { _, err := run(ctx, host, step.until); return err }); err != nil {
			return err
		}
	}
	return nil
}
