//go:build kernels

package kernels

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/test/lab"
)

const (
	detect  = "5s"            // the guest is emulated
	limit   = 2 * time.Minute // for anything that must happen
	silence = time.Second     // how long a client waits for a connection
)

// cluster is three hosts with vipd and a service, and a client.
type cluster struct {
	*lab.Lab
	network
	t       *testing.T
	daemons map[*lab.Host]*lab.Daemon
}

// TestCluster takes a cluster on each kind of network through a switchover and a failover.
func TestCluster(t *testing.T) {
	for name, n := range networks {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, n)
			first, second, third := c.Hosts[0], c.Hosts[1], c.Hosts[2]
			c.beginWith(first)
			c.expectHolder(first, third)

			idle := c.connect(first)
			c.switchOver(second)
			c.expectHolder(second, first)
			if n.resets && !c.hasEnded(idle, first) {
				t.Fatal("the switchover has not reset the connection")
			}

			c.crash(second)
			var next *lab.Host
			c.eventually("another host serves", func() error {
				for _, next = range []*lab.Host{first, third} {
					if c.served(next, next, n.vips[0]) == nil {
						return nil
					}
				}
				return errors.New("none does")
			})
			c.expectHolder(next, second)
			if n.link == "eth0" {
				c.must(c.served(second, second, second.Address)) // the gate leaves the node's own address alone
			}
		})
	}
}

// emptyCluster returns hosts on which nothing runs yet.
func emptyCluster(t *testing.T, n network) *cluster {
	l, err := lab.New(lab.Config{})
	c := &cluster{Lab: l, network: n, t: t, daemons: make(map[*lab.Host]*lab.Daemon)}
	c.must(err)
	t.Cleanup(func() {
		for h, d := range c.daemons {
			if t.Failed() {
				t.Logf("the log of %s:\n%s", h, d.Log())
			}
		}
		c.must(l.Close())
	})
	return c
}

func newCluster(t *testing.T, n network) *cluster {
	c := emptyCluster(t, n)
	l := c.Lab
	n.setUp(c)
	var addresses []string
	for _, vip := range n.vips {
		addresses = append(addresses, fmt.Sprintf("'%s'", vip))
	}
	for _, h := range l.Hosts {
		c.serve(h)
		d, err := h.StartImported("/bin/vipd", fmt.Sprintf("node:\n  address: %s\ndetect: %s\nrelay: %t\nvip: {interface: %s, addresses: [%s]}\n",
			h.Address, detect, n.relay, n.link, strings.Join(addresses, ", ")))
		c.must(err)
		c.daemons[h] = d
	}
	c.must(c.vipd(l.Hosts[0], "check"))
	c.must(l.FormCluster(t.Context()))
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) eventually(what string, try func() error) {
	c.t.Helper()
	ctx := context.Background() // that of the test has ended during a cleanup
	if err := lab.Eventually(ctx, limit, 500*time.Millisecond, try); err != nil {
		c.t.Fatalf("%s: %v", what, err)
	}
}

func (c *cluster) vipd(h *lab.Host, args ...string) error {
	r, err := h.Vipd(c.t.Context(), args...)
	if err == nil && r.Code != 0 {
		err = fmt.Errorf("%s# vipd %s: exit code %d: %s%s", h, strings.Join(args, " "), r.Code, r.Stdout, r.Stderr)
	}
	return err
}

// beginWith waits until the new cluster can make the host its holder.
func (c *cluster) beginWith(holder *lab.Host) {
	c.t.Helper()
	c.eventually(holder.Name+" holds", func() error { return c.vipd(holder, "transfer", holder.Name) })
}

// switchOver makes the host the holder.
func (c *cluster) switchOver(to *lab.Host) {
	c.t.Helper()
	c.must(c.vipd(to, "transfer", to.Name))
}

// crash ends the holder's daemon as kill -9 does, without a restart. The VIPs get an unlimited
// lifetime, so that only the gate keeps them silent.
func (c *cluster) crash(h *lab.Host) {
	c.daemons[h].Kill()
	for _, vip := range c.vips {
		c.must(h.IP(fmt.Sprintf("address replace %s dev %s", netip.PrefixFrom(vip, vip.BitLen()), c.link)))
	}
}

// expectHolder checks that the holder serves each VIP, and that the other host does not answer
// itself: it relays, or stays silent.
func (c *cluster) expectHolder(holder, other *lab.Host) {
	c.t.Helper()
	for _, vip := range c.vips {
		c.eventually(fmt.Sprintf("%s serves %s", holder, vip), func() error { return c.served(holder, holder, vip) })
		if c.relay {
			c.eventually(fmt.Sprintf("%s relays %s", other, vip), func() error { return c.served(other, holder, vip) })
		} else if conn, err := c.dial(other, vip); err == nil {
			conn.Close()
			c.t.Errorf("%s answers for %s while %s holds", other, vip, holder)
		} else if timeout, ok := errors.AsType[net.Error](err); !ok || !timeout.Timeout() {
			c.t.Errorf("%s is not silent for %s: %v", other, vip, err)
		}
	}
}

// hasEnded reports whether the old holder has closed the socket of a connection.
func (c *cluster) hasEnded(conn net.Conn, old *lab.Host) bool {
	c.t.Helper()
	sockets, err := old.Run(c.t.Context(), "cat", "/proc/net/tcp6")
	c.must(err)
	return !strings.Contains(sockets, fmt.Sprintf(":%04X 01 ", conn.LocalAddr().(*net.TCPAddr).Port))
}

// listen opens port 80 of the host until the end of the test.
func (c *cluster) listen(h *lab.Host) (listener net.Listener) {
	c.must(h.Within(func() (err error) {
		var config net.ListenConfig
		config.SetMultipathTCP(false)
		listener, err = config.Listen(c.t.Context(), "tcp", "[::]:80")
		return err
	}))
	c.t.Cleanup(func() { listener.Close() })
	return listener
}

// serve answers on port 80 of the host with its name, and then echoes.
func (c *cluster) serve(h *lab.Host) {
	listener := c.listen(h)
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() {
				defer conn.Close()
				fmt.Fprintln(conn, h.Name)
				io.Copy(conn, conn)
			}()
		}
	}()
}

// dial connects to a VIP through one host, as a load balancer with direct server return would.
func (c *cluster) dial(entrance *lab.Host, vip netip.Addr) (conn net.Conn, err error) {
	mac := entrance.MAC()
	c.must(c.Client.IP(fmt.Sprintf("neighbour replace %s lladdr %s dev %s nud permanent", vip, net.HardwareAddr(mac[:]), c.link)))
	err = c.Client.Within(func() error {
		conn, err = net.DialTimeout("tcp", netip.AddrPortFrom(vip, 80).String(), silence)
		return err
	})
	return conn, err
}

// connect returns an idle connection to the holder.
func (c *cluster) connect(holder *lab.Host) (conn net.Conn) {
	c.eventually("connect to "+holder.Name, func() (err error) {
		conn, err = c.dial(holder, c.vips[0])
		return err
	})
	c.t.Cleanup(func() { conn.Close() })
	return conn
}

// served sends many full-size packets to a VIP through the entrance. It returns an error unless the
// holder's service sends them back.
func (c *cluster) served(entrance, holder *lab.Host, vip netip.Addr) error {
	conn, err := c.dial(entrance, vip)
	if err != nil {
		return err
	}
	defer conn.Close()
	c.must(conn.SetDeadline(time.Now().Add(limit / 6)))
	server := holder
	if c.ipvs && slices.Contains(c.vips, vip) {
		server = c.Balancer
	}
	in := bufio.NewReader(conn)
	if name, err := in.ReadString('\n'); name != server.Name+"\n" {
		return errors.Join(fmt.Errorf("the answer is %q, want %s", name, server), err)
	}
	sent := bytes.Repeat([]byte("vipd"), 16<<10)
	go conn.Write(sent)
	back := make([]byte, len(sent))
	if _, err := io.ReadFull(in, back); err != nil || !bytes.Equal(back, sent) {
		return errors.Join(errors.New("the echo differs"), err)
	}
	return nil
}
