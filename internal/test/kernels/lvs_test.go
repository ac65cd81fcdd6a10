//go:build kernels

package kernels

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/vipd/vipd/internal/test/lab"
	"github.com/vipd/vipd/internal/test/testkit"
)

// recipe is where tools/kernels puts deploy/examples/lvs.
const recipe = "/lvs/"

// directors is the LVS recipe on three hosts. The lab's balancer has the addresses of both real servers.
type directors struct {
	*cluster
	keepalived map[*lab.Host]*lab.Daemon
}

// TestRecipeLVS keeps a connection through a switchover and a crash, and logs how long new ones fail.
// The modes run in turn: two such clusters overload the guest.
func TestRecipeLVS(t *testing.T) {
	for name, suffix := range map[string]string{"direct": "", "nat": "-nat"} {
		t.Run(name, func(t *testing.T) {
			d := startDirectors(t, suffix)
			first, second, third := d.Hosts[0], d.Hosts[1], d.Hosts[2]
			d.beginWith(first)
			for _, h := range d.Hosts {
				d.eventually("the status and the doctor are quiet", func() error { return h.Examine(t.Context()) })
			}
			d.move("switchover", first, func() { d.switchOver(second) })
			d.move("crash", second, func() {
				d.must(second.PullCable())
				d.daemons[second].Kill()
			})

			holder, next := first, third
			if !d.holds(holder) {
				holder, next = next, holder
			}
			d.must(d.keepalived[holder].Stop())
			d.eventually("the VIP leaves the host without keepalived", func() error {
				if !d.holds(next) {
					return errors.New("it has not")
				}
				return d.request()
			})
			if err := d.vipd(next, "status", "--check"); err == nil || !strings.Contains(err.Error(), "lvs") {
				t.Errorf("the status does not warn of the check: %v", err)
			}
		})
	}
}

func startDirectors(t *testing.T, suffix string) directors {
	d := directors{emptyCluster(t, network{}), make(map[*lab.Host]*lab.Daemon)}
	if suffix == "" {
		d.run(d.Balancer, "sysctl", "-p", recipe+"sysctl-real-server.conf")
		d.must(d.Balancer.IP("address add 10.11.12.20/32 dev lo", "address add 10.11.12.31/24 dev eth0", "address add 10.11.12.32/24 dev eth0"))
	} else {
		d.addInnerNetwork()
	}
	d.serve(d.Balancer)
	for _, h := range d.Hosts {
		pid := h.Dir + "/keepalived.pid"
		var err error
		d.keepalived[h], err = h.StartService(lab.Service{Name: "keepalived", Start: []string{
			"keepalived", "--dont-fork", "--log-console", "--no-syslog", "--pid", pid, "--checkers_pid", h.Dir + "/checkers.pid",
			"--use-file", recipe + "keepalived" + suffix + ".conf",
		}})
		d.must(err)
		// the hosts share their processes, and are slow
		own := strings.NewReplacer("10.11.12.4", h.Address.String(), "process: keepalived, timeout: 10s",
			"process: {pidfile: "+pid+"}, timeout: 1m")
		d.daemons[h], err = h.StartImported("/bin/vipd", own.Replace(testkit.Read(t, recipe+"vipd"+suffix+".yaml"))+"detect: "+detect+"\n")
		d.must(err)
	}
	d.must(d.FormCluster(t.Context()))
	return d
}

// addInnerNetwork puts the real servers behind the directors, on a VLAN.
func (d directors) addInnerNetwork() {
	link := []string{"link add link eth0 name eth1 type vlan id 10", "link set eth1 up"}
	for _, h := range d.Hosts {
		d.must(h.IP(append(link, fmt.Sprintf("address add 192.168.10.%d/24 dev eth1", h.Address.As4()[3]))...))
		d.run(h, "sysctl", "-p", recipe+"sysctl-nat.conf")
	}
	d.must(d.Balancer.IP(append(link, "address flush dev eth0", "address add 192.168.10.31/24 dev eth1", "address add 192.168.10.32/24 dev eth1",
		"route replace default via 192.168.10.1")...))
}

func (d directors) run(h *lab.Host, argv ...string) string {
	d.t.Helper()
	out, err := h.Run(d.t.Context(), argv...)
	d.must(err)
	return out
}

func (d directors) holds(h *lab.Host) bool {
	return strings.Contains(d.run(h, "ip", "address", "show", "eth0"), " 10.11.12.20/")
}

// open connects the client to a real server. The client finds the holder by ARP.
func (d directors) open() (conn net.Conn, err error) {
	if err := d.Client.Within(func() error {
		conn, err = net.DialTimeout("tcp", "10.11.12.20:80", silence)
		return err
	}); err != nil {
		return nil, err
	}
	conn.SetDeadline(time.Now().Add(silence))
	if name, err := bufio.NewReader(conn).ReadString('\n'); name != d.Balancer.Name+"\n" {
		return nil, errors.Join(fmt.Errorf("the answer is %q", name), err, conn.Close())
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

func echo(conn net.Conn) error {
	conn.SetDeadline(time.Now().Add(limit))
	if _, err := conn.Write([]byte{1}); err != nil {
		return err
	}
	_, err := conn.Read(make([]byte, 1))
	return err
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
				d.must(echo(conn))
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
	if err := echo(conn); err != nil {
		d.t.Fatalf("the connection has not survived the %s: %v", what, err)
	}
	d.t.Logf("figure: %s: %s: the open connection survived; %d new ones failed, and none succeeded for %v",
		d.t.Name(), what, failed, longest.Round(10*time.Millisecond))
}
