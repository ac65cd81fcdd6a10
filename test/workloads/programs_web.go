package main

import "fmt"

// The web servers answer / and /slow with the greeting. Their idle timeouts outlast every row.

// webServer returns a program with the rows that all of them have. idlers is the number of idle connections.
func webServer(unit string, port uint16, slots, idlers int) program {
	return program{name: unit, unit: unit, port: port, connect: connectHTTP, conditions: []condition{
		idle(),
		fullOfRequests(slots),
		slowBackend(slots),
		idleConnections(idlers, slots),
		reloads(unit, steady(false)),
		starved(unit, steady(false)),
		firewallBan(port),
	}}
}

const haproxySlots = 50

const haproxyFile = `
global
	log /dev/log local0
	stats socket /run/haproxy/admin.sock mode 660 level admin
	user haproxy
	group haproxy
defaults
	log global
	mode %[1]s
	option %[1]slog
	option dontlognull
	timeout connect 1m
	timeout client 5m
	timeout server 5m
listen web
	bind :80 backlog 1024
	maxconn %[2]d
	server app %[3]s
%[4]s
`

// haproxyBan acts on an address after five faulty requests or eight connections in a minute.
const haproxyBan = `
	stick-table type ip size 1k expire 1m store http_err_rate(1m),conn_rate(1m)
	tcp-request connection track-sc0 src
	tcp-request connection %s if { sc0_http_err_rate gt 5 } || { sc0_conn_rate gt 8 }
`

func configureHAProxy(mode, rules string) string {
	return write("/etc/haproxy/haproxy.cfg", fmt.Sprintf(haproxyFile, mode, haproxySlots, backendAddress, rules))
}

func haproxy() program {
	p := webServer("haproxy", 80, haproxySlots, haproxySlots)
	p.configure = configureHAProxy("http", "")
	p.conditions = append(p.conditions, fullOfSessions(haproxySlots), hostBan(p.port), clientsOnly(p.port))
	for _, action := range []string{"reject", "silent-drop"} {
		impose := configureHAProxy("http", fmt.Sprintf(haproxyBan, action)) + reloadIfActive(p.unit)
		p.conditions = append(p.conditions, limited(action, impose, p.configure+reloadIfActive(p.unit)))
	}
	return p
}

// haproxyTCP passes each connection to the backend, whatever it carries.
func haproxyTCP() program {
	return program{
		name: "haproxy-tcp", unit: "haproxy", port: 80, connect: connectHTTP,
		configure:  configureHAProxy("tcp", ""),
		conditions: []condition{idle(), fullOfRequests(haproxySlots), slowBackend(haproxySlots)},
	}
}

const apacheFile = `
ServerName localhost
KeepAliveTimeout 300
ProxyPass /slow http://` + backendAddress + `/slow
`

const evasiveFile = `
DOSPageCount 5
DOSPageInterval 60
DOSBlockingPeriod 600
`

func apache() program {
	const slots = 150 // Debian's MaxRequestWorkers
	p := webServer("apache2", 80, slots, 4)
	p.configure = "a2enmod proxy_http\n" +
		write("/etc/apache2/conf-enabled/lab.conf", apacheFile) +
		write("/etc/apache2/mods-available/evasive.conf", evasiveFile) +
		write("/var/www/html/index.html", greeting)
	reload := reloadIfActive(p.unit)
	p.conditions = append(p.conditions, limited("mod-evasive", "a2enmod evasive; "+reload, "a2dismod evasive; "+reload))
	return p
}

const nginxFile = `
user www-data;
pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
worker_processes 1;
events { worker_connections %d; }
http {
	access_log /var/log/nginx/access.log;
	keepalive_timeout 300;
	limit_req_zone $binary_remote_addr zone=clients:1m rate=6r/m;
	server {
		listen 80;
		location / { proxy_pass http://%s; }
		%s
	}
}
`

func nginx() program {
	const slots = 20
	const connections = 2*slots + 2 // a request takes two; the listener and the channel to the master take one each
	configure := func(rules string) string {
		return write("/etc/nginx/nginx.conf", fmt.Sprintf(nginxFile, connections, backendAddress, rules))
	}
	p := webServer("nginx", 80, slots, 4)
	p.configure = configure("")
	reload := reloadIfActive(p.unit)
	impose := configure("limit_req zone=clients burst=5 nodelay;") + reload
	p.conditions = append(p.conditions, limited("limit-req", impose, p.configure+reload))
	return p
}

const gunicornApplication = `
import urllib.request

def application(environ, start_response):
    body = urllib.request.urlopen("http://` + backendAddress + `" + environ["PATH_INFO"]).read()
    start_response("200 OK", [("Content-Length", str(len(body)))])
    return [body]
`

const gunicornUnit = `
[Service]
Type=notify
User=www-data
WorkingDirectory=/srv
ExecStart=/usr/bin/gunicorn --workers 1 --timeout 300 --bind :8000 shop
ExecReload=/bin/kill -HUP $MAINPID
KillMode=mixed
[Install]
WantedBy=multi-user.target
`

// gunicorn is an application server with one worker, which serves one connection at a time.
func gunicorn() program {
	p := webServer("gunicorn", 8000, 1, 1)
	p.configure = write("/srv/shop.py", gunicornApplication) +
		write("/etc/systemd/system/gunicorn.service", gunicornUnit)
	return p
}
