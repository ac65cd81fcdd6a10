package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/test/manual"
)

// These steps migrate a replicated PostgreSQL under write load, and roll it back. On vm1 the notify script starts the
// server itself, so that is in keepalived's unit. On vm2, rc.local starts keepalived.

// databasePackages first removes the file of an earlier step, with which the package would start keepalived.
const databasePackages = `rm -f /etc/keepalived/keepalived.conf
apt install --no-install-recommends postgresql keepalived ./vipd_*.deb`

// databaseSetUp prepares a host. The arguments are its priority, and the address of its peer. The notify script notes
// its calls, and the times between which the server may be a primary.
const databaseSetUp = `set -e
systemctl disable --now keepalived postgresql
firewall-cmd --add-port=5432/tcp --add-port=7600/tcp
firewall-cmd --add-protocol=vrrp
pg_dropcluster --stop 15 main || true
pg_createcluster --port 5432 --start-conf manual -o listen_addresses='*' -o fsync=off -o wal_keep_size=256MB \
	-o primary_conninfo='host=%[2]s user=postgres' -o wal_retrieve_retry_interval=200ms 15 main -- --no-sync
printf 'host %%s all all trust\n' all replication >/etc/postgresql/15/main/pg_hba.conf
install -o postgres /dev/null /var/lib/postgresql/15/main/standby.signal
rm -f /root/calls /root/roles
install /dev/stdin /etc/keepalived/database.sh <<'END'
#!/bin/sh
exec 9>/run/database.lock
flock 9
echo $3 >>/root/calls
server() { pg_ctlcluster --skip-systemctl-redirect 15 main $1 9>&-; }
standby=/var/lib/postgresql/15/main/standby.signal
if [ $3 != MASTER ] && [ ! -e $standby ]; then
	server stop
	install -o postgres /dev/null $standby
	echo $(date +%%s%%N) $(hostname) standby >>/root/roles
fi
server status || server start
if [ $3 = MASTER ] && [ -e $standby ]; then
	echo $(date +%%s%%N) $(hostname) primary >>/root/roles
	server promote
fi
END
cat >/etc/keepalived/keepalived.conf <<'END'
vrrp_instance database {
    state BACKUP
    nopreempt
    priority %[1]d
    interface eth0
    virtual_router_id 52
    virtual_ipaddress {
        10.11.12.20/24
    }
    notify /etc/keepalived/database.sh
}
END
journalctl --rotate --vacuum-time=1us`

const replicaSetUp = `set -e
rm -r /var/lib/postgresql/15/main
cd /
runuser -u postgres -- pg_basebackup --host 10.11.12.20 --checkpoint fast --no-sync --pgdata /var/lib/postgresql/15/main
install -o postgres /dev/null /var/lib/postgresql/15/main/standby.signal
printf '#!/bin/sh\n/usr/sbin/keepalived\n' | install /dev/stdin /etc/rc.local
systemctl daemon-reload
systemctl restart rc-local`

// writeLoad inserts one number after another through the VIP, and notes the fate of each.
const writeLoad = `set -e
DEBIAN_FRONTEND=noninteractive apt install --no-install-recommends postgresql-client-15
install /dev/stdin /root/write <<'END'
#!/bin/sh
for n in $(seq 100000); do
	if timeout 5 psql -qh 10.11.12.20 -U postgres -c "insert into numbers values ($n)"
	then echo $n >>/root/written; else echo $n >>/root/failed; fi
	sleep 0.02
done
END
: >/root/written; : >/root/failed
systemd-run --collect --unit write-load --property RuntimeMaxSec=15min /root/write`

const (
	query      = "psql -Atqh 127.0.0.1 -U postgres -c "
	isPrimary  = query + "'select pg_is_in_recovery()' | grep f"
	isReplica  = query + "'select status from pg_stat_wal_receiver' | grep streaming"
	writesGoOn = `n=$(wc -l <written)
timeout 30 sh -c "until [ \$(wc -l <written) -gt $((n + 20)) ]; do sleep 0.1; done"`
	databaseTearDown = `systemctl stop keepalived rc-local; kill $(cat /run/keepalived.pid)
sleep 2; pg_dropcluster --stop 15 main
rm -f /etc/rc.local /etc/keepalived/database.sh; firewall-cmd --reload
DEBIAN_FRONTEND=noninteractive apt purge vipd keepalived 'postgresql*'` + andOwnFiles
)

func untilError(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// holdsSoon waits until a line succeeds on one of the hosts.
func (s *site) holdsSoon(ctx context.Context, host int, line string) error {
	return eventually(ctx, time.Minute, func() error {
		_, err := run(ctx, s.hosts[host], line)
		return err
	})
}

// importDatabasePair leaves vm1 as keepalived's master, with the imported files in place and the load running.
func (s *site) importDatabasePair(ctx context.Context) error {
	master := s.hosts[0]
	backup := s.hosts[1]
	return untilError(
		func() error { return s.everywhere(ctx, databasePackages) },
		func() error {
			return perform(ctx, []action{
				{master, fmt.Sprintf(databaseSetUp, 101, backup.Host.Address), ""},
				{backup, fmt.Sprintf(databaseSetUp, 100, master.Host.Address), ""},
				{master, "systemctl enable --now keepalived", ""},
			})
		},
		func() error { return s.holdsSoon(ctx, 0, query+"'create table numbers (n int primary key)'") },
		func() error { return perform(ctx, []action{{backup, replicaSetUp, ""}, {s.admin, writeLoad, ""}}) },
		func() error { return s.holdsSoon(ctx, 1, isReplica) },
		func() error { return s.importPair(ctx) },
	)
}

// cutDatabaseOver also makes the mistakes that could promote the replica. No write may fail, and no script may run.
func (s *site) cutDatabaseOver(ctx context.Context) error {
	master := s.hosts[0]
	backup := s.hosts[1]
	err := perform(ctx, []action{
		{s.admin, writesGoOn, ""},
		{master, ": >calls; grep keepalived.service /proc/$(head -1 /var/lib/postgresql/15/main/postmaster.pid)/cgroup", ""},
		{backup, ": >calls; vipd cutover", ""},
		{master, "firewall-cmd --remove-port=7600/tcp", ""},
		{master, "vipd cutover 10.11.12.5", "cannot reach this host's peer port"},
		{master, "firewall-cmd --add-port=7600/tcp && vipd cutover 10.11.12.5", ""},
		{backup, "vipd cutover --rollback", "there first"},
		{master, "vipd cutover 10.11.12.5", "vipd token create"},
	})
	if err != nil {
		return err
	}
	token, err := run(ctx, master, "vipd token create")
	if err != nil {
		return err
	}
	return errors.Join(perform(ctx, []action{
		{backup, "vipd join 10.11.12.4 --token " + manual.Token.FindString(token), ""},
		{backup, "! /etc/rc.local", ""}, // as at the next boot
		{s.admin, writesGoOn + " && ! grep . failed", ""},
	}), s.everywhere(ctx, "! grep . calls && ! pgrep -x keepalived && "+noErrors), s.hasOnePrimary(ctx))
}

// rollDatabaseBack first tries that on each host while the standby's daemon is stopped.
func (s *site) rollDatabaseBack(ctx context.Context) error {
	holder := s.hosts[0]
	standby := s.hosts[1]
	return untilError(
		func() error {
			return perform(ctx, []action{
				{standby, "systemctl stop vipd", ""},
				{standby, "vipd cutover --rollback", "there first"},
				{holder, "vipd cutover --rollback", "systemctl start vipd"},
				{standby, "systemctl start vipd", ""},
			})
		},
		func() error { return s.holdsSoon(ctx, 0, "vipd status --check") },
		func() error { return s.followMigration(ctx, "Rollback") },
		func() error {
			return perform(ctx, []action{
				{s.admin, writesGoOn + " && sleep 5 && systemctl stop write-load", ""}, // longer than a backup waits for adverts
				{standby, "pgrep -x keepalived && ! systemctl is-enabled keepalived && ! grep MASTER calls", ""},
			})
		},
		func() error { return s.hasOnePrimary(ctx) },
		func() error { return s.hasAllWrites(ctx) },
	)
}

// hasOnePrimary checks that this is vm1 now, and that there have never been two.
func (s *site) hasOnePrimary(ctx context.Context) error {
	var changes []string
	for _, host := range s.hosts {
		changes = slices.AppendSeq(changes, strings.Lines(host.Read("root/roles")))
	}
	slices.Sort(changes)
	primaries := 0
	for _, change := range changes {
		if strings.HasSuffix(change, " primary\n") {
			primaries++
		} else {
			primaries--
		}
		if primaries > 1 {
			break
		}
	}
	if primaries != 1 {
		return fmt.Errorf("%d primaries:\n%s", primaries, strings.Join(changes, ""))
	}
	return errors.Join(s.holdsSoon(ctx, 0, isPrimary), s.holdsSoon(ctx, 1, isReplica))
}

// hasAllWrites checks that both servers have each number whose write was acknowledged.
func (s *site) hasAllWrites(ctx context.Context) error {
	written := strings.Fields(s.admin.Read("root/written"))
	s.remark = fmt.Sprintf("%d writes, and %d that failed in the rollback", len(written),
		len(strings.Fields(s.admin.Read("root/failed"))))
	count := fmt.Sprintf("%s'select count(*) from numbers where n in (%s)' | grep -x %d", query,
		strings.Join(written, ","), len(written))
	return errors.Join(s.holdsSoon(ctx, 0, count), s.holdsSoon(ctx, 1, count))
}

func (s *site) purgeDatabase(ctx context.Context) error {
	_, err := run(ctx, s.admin, "! systemctl is-active write-load || systemctl stop write-load")
	return errors.Join(err, s.everywhere(ctx, databaseTearDown))
}
