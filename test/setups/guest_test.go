//go:build kernels

package setups

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// guest is a VM with the name and the addresses of the host on which its QEMU runs. /dev/nvme0n2 and /dev/nvme0n3 are
// empty disks.
type guest struct {
	*terminal
	qemu atomic.Pointer[lab.Daemon]
}

// bootGuests makes guests of the first hosts.
func (s *site) bootGuests(count int) (guests []*guest) {
	for i, h := range s.Hosts[:count] {
		s.must(h.IP("address flush dev eth0", fmt.Sprintf("link set eth0 address 02:ff:00:00:00:%02x", i), "link add br0 up type bridge",
			"tuntap add tap0 mode tap", "link set tap0 master br0 up", "link set eth0 master br0"))
		g := &guest{}
		g.terminal = &terminal{Host: h, site: s, execute: g.callHelper}
		g.startNewMachine()
		s.t.Cleanup(g.showJournal)
		guests = append(guests, g)
	}
	for _, g := range guests {
		g.awaitBoot()
	}
	s.note("the guests have booted")
	return guests
}

// startNewMachine starts the guest with fresh disks and a new machine ID. An earlier machine must be off.
func (g *guest) startNewMachine() {
	s := g.site
	s.t.Helper()
	s.machines++
	s.run(g.Host, "rm -f data spare; truncate --size 128M data spare; cp --sparse=always "+*disk+" system")
	mac := g.MAC()
	args := strings.Fields(fmt.Sprintf(`qemu-system-x86_64 -accel tcg -cpu qemu64,+rdrand -m 2048 -nodefaults -display none -serial stdio
		-netdev tap,id=lan,ifname=tap0,script=no,downscript=no -device virtio-net-pci,netdev=lan,romfile=,mac=%s
		-device nvme,serial=disks -drive file=system,format=raw,if=none,id=system,cache=unsafe -device nvme-ns,drive=system,nsid=1
		-drive file=data,format=raw,if=none,id=data,cache=unsafe -device nvme-ns,drive=data,nsid=2
		-drive file=spare,format=raw,if=none,id=spare,cache=unsafe -device nvme-ns,drive=spare,nsid=3 -kernel %s -append`,
		net.HardwareAddr(mac[:]), *kernel))
	line := "root=/dev/nvme0n1 rootwait rw console=ttyS0 loglevel=3 no_timer_check cryptomgr.notests norandmaps mitigations=off net.ifnames=0" +
		fmt.Sprintf(" systemd.show_status=0 systemd.hostname=%s systemd.machine_id=%032x systemd.setenv=ADDRESS=%s", g, s.machines, g.Address)
	g.qemu.Store(s.start(g.Host, "qemu", append(args, line)...))
}

func (g *guest) showJournal() {
	if g.site.t.Failed() {
		out, err := g.try(`journalctl --boot --lines 100 --no-hostname | cut -c 8-260
			if [ -e /usr/bin/vipd ]; then vipd status; else tail -n 40 /var/log/pods/*/vipd/*.log; fi`)
		g.site.t.Logf("the journal of %s: %s %v", g, out, err)
	}
}

func (g *guest) awaitBoot() {
	g.site.t.Helper()
	g.await("it boots", "true")
}

func (g *guest) isOff() bool { return g.qemu.Load().PID() == 0 }

func (g *guest) cutPower() { g.qemu.Load().Kill() }

func (g *guest) powerOn() {
	g.site.t.Helper()
	g.site.must(g.qemu.Load().Restart())
	g.awaitBoot()
}

// callHelper runs a shell script in the guest through test/guests/helper, and returns its output.
func (g *guest) callHelper(script string) (string, error) {
	var conn net.Conn
	err := g.site.Client.Within(func() (err error) {
		conn, err = net.DialTimeout("tcp", g.Address.String()+":23", 3*time.Second)
		return err
	})
	if err != nil {
		return "", err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(2 * limit))
	fmt.Fprintf(conn, "exec bash -ec \"$(echo %s | base64 -d)\"\n", base64.StdEncoding.EncodeToString([]byte(script)))
	answer, err := io.ReadAll(conn)
	out, succeeded := strings.CutSuffix(string(answer), "exit 0")
	if !succeeded {
		return out, errors.Join(err, errors.New("the script has failed"))
	}
	return out, nil
}

// onEach runs a script in several guests at once.
func (s *site) onEach(guests []*guest, script func(*guest) string) {
	s.t.Helper()
	var running sync.WaitGroup
	failures := make([]error, len(guests))
	for i, g := range guests {
		text := script(g)
		running.Go(func() { _, failures[i] = g.try(text) })
	}
	running.Wait()
	s.must(errors.Join(failures...))
}

// writeFile returns a command that writes a file.
func writeFile(path, text string) string {
	return fmt.Sprintf("cat >%s <<'END OF FILE'\n%s\nEND OF FILE\n", path, text)
}
