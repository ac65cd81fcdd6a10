package main

// packaged is a service as Debian ships it. VIP in a command stands for the address.
type packaged struct {
	name    string // for --service
	debs    string // what a reinstallation covers
	unit    string // that has the processes
	enabled string // the units that its package enables, if that is not only name
	prepare string // what an administrator does so that clients can connect
	client  string // succeeds if it is served
	file    string // a part of its configuration
	mistake string // a line there that keeps it from starting
	blames  string // a part of the unit's error, which the status must quote
}

var table = []packaged{
	{name: "nginx", blames: "lisen", debs: "nginx", unit: "nginx", client: "curl -fsS -m 2 http://VIP/", file: "/etc/nginx/nginx.conf", mistake: "lisen 81;"},
	{
		name: "apache2", blames: "Syntax error on line", debs: "apache2 apache2-bin", unit: "apache2",
		client: "curl -fsS -m 2 http://VIP/", file: "/etc/apache2/apache2.conf", mistake: "Lisen 81",
	},
	{
		name: "haproxy", blames: "bnid", debs: "haproxy", unit: "haproxy", client: "curl -fsS -m 2 http://VIP/",
		file: "/etc/haproxy/haproxy.cfg", mistake: "  bnid :81",
		prepare: `printf 'frontend web\n  bind :80\n  http-request return status 200\n' >>/etc/haproxy/haproxy.cfg`,
	},
	{
		name: "postgresql", blames: "lisen", debs: "postgresql-15", unit: "postgresql@15-main",
		file: "/etc/postgresql/15/main/postgresql.conf", mistake: "lisen = 81",
		prepare: `pg_conftool 15 main set listen_addresses '*'; echo 'host all all 10.11.12.0/24 trust' >>/etc/postgresql/15/main/pg_hba.conf`,
		client:  "PGCONNECT_TIMEOUT=2 psql -h VIP -U postgres -c 'select 1'",
	},
	{
		name: "mariadb", blames: "ERROR", debs: "mariadb-server", unit: "mariadb", enabled: "mariadb.socket mariadb",
		file: "/etc/mysql/mariadb.conf.d/99-lab.cnf", mistake: "lisen = 81",
		prepare: `printf '[mysqld]\nbind-address = 0.0.0.0\nskip-name-resolve\ninit-file = /etc/mysql/lab.sql\n' >/etc/mysql/mariadb.conf.d/99-lab.cnf
echo 'create user if not exists lab;' >/etc/mysql/lab.sql`,
		client: "mariadb --connect-timeout 2 -h VIP -u lab -e 'select 1'",
	},
	{
		name: "redis", blames: "at line", debs: "redis-server", unit: "redis-server", enabled: "redis-server", file: "/etc/redis/redis.conf", mistake: "lisen 81",
		prepare: `printf 'bind *\nprotected-mode no\n' >>/etc/redis/redis.conf`, client: "timeout 2 redis-cli -h VIP ping | grep PONG",
	},
	{
		name: "named", blames: "lisen", debs: "bind9", unit: "named",
		client: "dig +short +time=1 +tries=1 @VIP localhost | grep 127.0.0.1",
		file:   "/etc/bind/named.conf.local", mistake: "lisen 81;",
	},
	{ // It logs the error to a file of its own. The journal has only the sessions of its previous run, which must not be quoted.
		name: "smbd", blames: "smbd.service is failed (exit-code)", debs: "samba", unit: "smbd", file: "/etc/samba/smb.conf", mistake: "[lisen",
		client: "timeout 5 smbclient -N -L //VIP | grep IPC",
	},
	{
		name: "postfix", blames: "lisen", debs: "postfix", unit: "postfix@-", client: "curl -sS -m 3 -X NOOP smtp://VIP/",
		file: "/etc/postfix/main.cf", mistake: "lisen",
	},
	{
		name: "memcached", blames: "Illegal argument", debs: "memcached", unit: "memcached", file: "/etc/memcached.conf", mistake: "--lisen",
		prepare: "sed -i '/^-l /d' /etc/memcached.conf", client: "timeout 2 memcstat --servers VIP | grep uptime",
	},
}
