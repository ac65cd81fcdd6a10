//go:build kernels

package kernels

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/manual"
)

// documents is where the package, and tools/kernels, put the manual and the examples.
const documents = "/usr/share/doc/vipd/"

// directors is the LVS recipe on three hosts. The lab's balancer has the addresses of both real servers.
type directors struct {
	*cluster
	steps    *manual.Section
	machines map[*lab.Host]machine
}

// TestRecipeLVS types the recipe in docs/recipes.md. It keeps a connection through a switchover and a crash, and logs
// how long new ones fail. The modes run in turn: two such clusters overload the guest.
func TestRecipeLVS(t *testing.T) {
	steps := section(t, "LVS")
	modes := map[string]func(directors){"direct": directors.prepareDirectRouting, "nat": directors.prepareNAT}
	completed := 0
	for name, prepare := range modes {
		t.Run(name, func(t *testing.T) {
			d := directors{emptyCluster(t, network{}), steps, make(map[*lab.Host]machine)}
			for _, h := range d.Hosts {
				d.machines[h] = d.boot(h)
			}
			prepare(d)
			d.serveHTTP(d.Balancer)
			d.onEach(d.code(steps, "systemctl restart"))
			d.formCluster()
			d.testFailover()
			completed++
		})
	}
	if err := steps.AllTyped(); err != nil && completed == len(modes) {
		t.Error(err)
	}
}

func section(t *testing.T, heading string) *manual.Section {
	t.Helper()
	page, err := manual.Open(documents + "docs/recipes.md")
	if err != nil {
		t.Fatal(err)
	}
	found, err := page.Section(heading)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// code returns the block or span of a section that contains the text.
func (d directors) code(steps *manual.Section, text string) string {
	d.t.Helper()
	code, err := steps.Code(text)
	d.must(err)
	return code
}

// shell types lines that must succeed.
func (d directors) shell(h *lab.Host, lines string) string {
	d.t.Helper()
	printed, err := d.machines[h].enter(d.t.Context(), lines)
	d.must(err)
	return printed
}

func (d directors) onEach(lines string) {
	d.t.Helper()
	for _, h := range d.Hosts {
		d.shell(h, lines)
	}
}

// await repeats a line until it succeeds.
func (d directors) await(h *lab.Host, line string) {
	d.t.Helper()
	d.eventually(line, func() error {
		_, err := d.machines[h].enter(d.t.Context(), line)
		return err
	})
}

// prepareDirectRouting does steps 1 and 2 for that mode.
func (d directors) prepareDirectRouting() {
	d.onEach(d.code(d.steps, "644 keepalived.conf"))
	servers := d.Balancer
	d.machines[servers] = d.boot(servers)
	example := documents + "examples/lvs/" + d.code(d.steps, "sysctl-real-server.conf")
	d.shell(servers, "cp "+example+" "+d.code(d.steps, "/etc/sysctl.d/50-lvs.conf"))
	d.shell(servers, d.code(d.steps, "sysctl --system"))
	d.must(servers.IP("address add 10.11.12.20/32 dev lo"))
	d.must(servers.IP("address add 10.11.12.31/24 dev eth0", "address add 10.11.12.32/24 dev eth0"))
}

// prepareNAT does steps 1 and 2 for that mode. The real servers are behind the directors, on a VLAN.
func (d directors) prepareNAT() {
	link := []string{"link add link eth0 name eth1 type vlan id 10", "link set eth1 up"}
	for _, h := range d.Hosts {
		d.must(h.IP(append(link, fmt.Sprintf("address add 192.168.10.%d/24 dev eth1", h.Address.As4()[3]))...))
	}
	d.onEach(d.code(d.steps, "keepalived-nat.conf"))
	d.must(d.Balancer.IP(append(link, "address flush dev eth0", "address add 192.168.10.31/24 dev eth1", "address add 192.168.10.32/24 dev eth1",
		"route replace default via 192.168.10.1")...))
}

// formCluster follows the section "Form the cluster", with longer timeouts for the emulated guest.
func (d directors) formCluster() {
	steps := section(d.t, "Form the cluster")
	for _, h := range d.Hosts {
		edits := fmt.Sprintf("s/timeout: 10s/timeout: 1m/; $a detect: %s", detect)
		d.shell(h, "sed -i '"+edits+"' /etc/vipd/vipd.yaml")
	}
	enter := func(host, line string) (string, error) { return d.machines[d.Host(host)].enter(d.t.Context(), line) }
	d.onEach(d.code(steps, "vipd check"))
	// With NAT, a director has an address beside each of the two VIPs.
	d.must(manual.Follow(strings.Replace(d.code(steps, "vm1# vipd init"), "vipd init", "vipd init --address 10.11.12.4", 1), enter))
	status := d.code(steps, "vm1# vipd status")
	d.eventually("the status is quiet", func() error { return manual.Follow(status, enter) })
	for _, h := range d.Hosts {
		d.await(h, "vipd status --check")
		d.must(lab.DoctorFindings(h, d.shell(h, d.code(steps, "vipd doctor")+" -o json 2>/dev/null || true")))
	}
	d.must(steps.AllTyped())
}

// testFailover follows the section "Test the failover". The guest cannot boot the crashed host again.
func (d directors) testFailover() {
	steps := section(d.t, "Test the failover")
	old := d.holder()
	d.move("switchover", old, func() { d.shell(old, d.code(steps, "vipd transfer")) })
	d.await(old, d.code(steps, "vipd leader")+" | grep -x "+d.successor(old).Name)

	old = d.holder()
	stop := d.code(d.steps, "systemctl stop")
	d.shell(old, stop)
	next := d.successor(old)
	d.await(next, "vipd status --check | grep 'WARNING.*lvs'")
	d.await(next, "vipd doctor | grep lvs")
	d.shell(old, strings.Replace(stop, "stop", "start", 1))

	old = d.holder()
	d.move("crash", old, func() {
		d.must(old.PullCable())
		d.machines[old].init.Kill()
	})
	d.await(d.successor(old), d.code(steps, "vipd explain")+" | grep "+old.Name)
}

// holder waits until all hosts report OK, and returns the holder.
func (d directors) holder() *lab.Host {
	for _, h := range d.Hosts {
		d.await(h, "vipd status --check")
	}
	return d.successor(nil)
}

// successor waits until another host than old has the VIP, and the recipe's request succeeds.
func (d directors) successor(old *lab.Host) (next *lab.Host) {
	d.t.Helper()
	d.eventually("another host has the VIP", func() error {
		for _, next = range d.Others(old) {
			if strings.Contains(d.run(next, "ip", "address", "show", "eth0"), " 10.11.12.20/") {
				return nil
			}
		}
		return errors.New("none has")
	})
	request := d.code(d.steps, "curl")
	d.eventually(request, func() error {
		ctx, cancel := context.WithTimeout(d.t.Context(), limit/4)
		defer cancel()
		_, err := d.Client.Run(ctx, "sh", "-c", request)
		return err
	})
	return next
}

func (d directors) run(h *lab.Host, argv ...string) string {
	d.t.Helper()
	out, err := h.Run(d.t.Context(), argv...)
	d.must(err)
	return out
}

// serveHTTP answers each request on port 80 with an empty page.
func (d directors) serveHTTP(h *lab.Host) {
	server := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	go server.Serve(d.listen(h))
	d.t.Cleanup(func() { server.Close() })
}

// open connects the client to a real server. The client finds the holder by ARP.
func (d directors) open() (conn net.Conn, err error) {
	if err := d.Client.Within(func() error {
		conn, err = net.DialTimeout("tcp", "10.11.12.20:80", silence)
		return err
	}); err != nil {
		return nil, err
	}
	if err := get(conn, silence); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

func (d directors) request() error {
	conn, err := d.open()
	if err == nil {
		conn.Close()
	}
	return err
}

// get requests the empty page, and leaves the connection open.
func get(conn net.Conn, timeout time.Duration) error {
	conn.SetDeadline(time.Now().Add(timeout))
	if _, err := fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: vip\r\n\r\n"); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// synchronized returns a connection through the holder that the other directors know.
func (d directors) synchronized(holder *lab.Host) (conn net.Conn) {
	d.eventually("connect", func() (err error) {
		conn, err = d.open()
		return err
	})
	d.t.Cleanup(func() { conn.Close() })
	port := fmt.Sprintf(" %04X ", conn.LocalAddr().(*net.TCPAddr).Port)
	for _, h := range d.Others(holder) {
		d.eventually(h.Name+" knows the connection", func() error {
			for range 30 { // IPVS sends a connection after 3 packets, and then after every 50
				d.must(get(conn, limit))
			}
			if table := d.run(h, "cat", "/proc/net/ip_vs_conn"); !strings.Contains(table, port) {
				return errors.New(table)
			}
			return nil
		})
	}
	return conn
}

// move takes the VIP from the holder while the client opens one connection after the other. A synchronized
// connection must survive.
func (d directors) move(what string, holder *lab.Host, cause func()) {
	conn := d.synchronized(holder)
	var longest time.Duration
	var client sync.WaitGroup
	failed := 0
	ctx, stop := context.WithCancel(d.t.Context())
	defer stop()
	client.Go(func() {
		for last := time.Now(); ; time.Sleep(100 * time.Millisecond) {
			if d.request() == nil {
				longest, last = max(longest, time.Since(last)), time.Now()
				if ctx.Err() != nil {
					return
				}
			} else if failed++; d.t.Context().Err() != nil {
				return
			}
		}
	})
	cause()
	d.eventually("a new connection after the "+what, d.request)
	stop()
	client.Wait()
	if err := get(conn, limit); err != nil {
		d.t.Fatalf("the connection has not survived the %s: %v", what, err)
	}
	d.t.Logf("figure: %s: %s: the open connection survived; %d new ones failed, and none succeeded for %v",
		d.t.Name(), what, failed, longest.Round(10*time.Millisecond))
}
