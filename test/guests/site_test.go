//go:build kernels

package guests

import (
	"bufio"
	"bytes"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	kernel = flag.String("kernel", "", "the guests' kernel")
	initrd = flag.String("initrd", "", "their initramfs")
	vipd   = flag.String("vipd", "", "the binary for the witness")
)

const (
	timeout = 10 * time.Second // of the watchdogs, see init
	limit   = 2 * time.Minute  // for anything that must happen
	sector  = 512
)

// site is two guests with a shared disk, and a witness in the test's network namespace.
type site struct {
	t      *testing.T // of the running subtest
	dir    string
	guests [2]*guest

	mu   sync.Mutex
	acks []ack
}

// ack is a record that a writer has reported as synced.
type ack struct {
	record string
	by     *guest
	at     time.Time
}

// guest is a VM. A reset ends its QEMU, so that it gives no proof before the test boots it again.
type guest struct {
	*site
	number int
	name   string
	machine

	qemu  *exec.Cmd
	off   chan struct{} // closed when QEMU has ended
	ended time.Time
}

func newSite(t *testing.T, first, second machine) *site {
	s := &site{t: t, dir: t.TempDir()}
	if links, _ := net.Interfaces(); len(links) != 1 {
		t.Fatal("this is not a new network namespace: use tools/watchdogs")
	}
	s.host("ip link set lo up; ip link add br0 up type bridge; ip address add 10.11.12.3/24 dev br0; truncate -s 64M shared")
	t.Cleanup(func() {
		s.must(exec.Command("sh", "-ec", "for link in br0 vm1 vm2; do ip link delete $link; done").Run())
	})
	for i, m := range []machine{first, second} {
		g := &guest{site: s, number: i + 1, name: fmt.Sprint("vm", i+1), machine: m}
		s.host(strings.ReplaceAll("ip tuntap add NAME mode tap; ip link set NAME master br0 up; mkfs.ext4 -q NAME.disk 64M", "NAME", g.name))
		s.guests[i] = g
		g.boot()
		t.Cleanup(g.cutPower)
	}
	s.host(`umask 077; echo 'the secret of the cluster that the guests form' >secret; cat >vipd.yaml <<END
node: {name: witness, address: 10.11.12.3, witness: true}
cluster: {expect: [10.11.12.1, 10.11.12.2, 10.11.12.3], secret_file: $PWD/secret}
detect: 5s
data_dir: $PWD/data
socket: $PWD/vipd.sock
END`)
	witness := exec.CommandContext(t.Context(), *vipd, "run", "--config", filepath.Join(s.dir, "vipd.yaml"))
	witness.Stderr = s.log("witness")
	s.must(witness.Start())
	t.Cleanup(func() {
		_ = witness.Wait()
		for _, name := range []string{"vm1", "vm2", "witness"} {
			if text, _ := os.ReadFile(filepath.Join(s.dir, name+".log")); t.Failed() {
				t.Logf("the console of %s:\n%s", name, text[max(0, len(text)-20_000):])
			}
		}
	})
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// run runs a subtest, and ends the test if that fails.
func (s *site) run(name string, test func()) {
	parent := s.t
	passed := parent.Run(name, func(t *testing.T) { s.t = t; test() })
	if s.t = parent; !passed {
		parent.FailNow()
	}
}

// host runs shell commands beside the guests.
func (s *site) host(script string) {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), "sh", "-ec", script)
	cmd.Dir = s.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func (s *site) log(name string) *os.File {
	f, err := os.OpenFile(filepath.Join(s.dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	s.must(err)
	return f
}

func (s *site) eventually(what string, done func() bool) {
	s.t.Helper()
	for end := time.Now().Add(limit); !done(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("not within %s: %s", limit, what)
		}
	}
}

// boot starts QEMU. This machine's page cache stands for the disks: both guests see it, and it outlives them.
func (g *guest) boot() {
	args := strings.Fields(fmt.Sprintf(`-accel tcg -cpu qemu64,+rdrand -m 384 -nodefaults -display none -no-reboot -kernel %[3]s -initrd %[4]s
		-chardev file,id=console,path=%[1]s.log,append=on -serial chardev:console -serial stdio
		-netdev tap,id=net,ifname=%[1]s,script=no,downscript=no -device virtio-net-pci,netdev=net,mac=02:00:00:00:00:0%[2]d
		-drive file=%[1]s.disk,format=raw,if=virtio,cache=unsafe -drive file=shared,format=raw,if=virtio,cache=unsafe,file.locking=off`,
		g.name, g.number, *kernel, *initrd))
	args = append(args, strings.Fields(g.hardware)...)
	line := "console=ttyS0 loglevel=3 panic=-1 no_timer_check cryptomgr.notests norandmaps" +
		fmt.Sprintf(" host=%d dog=%s manager=%s %s", g.number, g.modules, g.manager, g.options)
	qemu, off := exec.Command("qemu-system-x86_64", append(args, "-append", line)...), make(chan struct{})
	qemu.Dir, qemu.Stderr = g.dir, os.Stderr
	acks, err := qemu.StdoutPipe()
	g.must(err)
	g.must(qemu.Start())
	g.qemu, g.off = qemu, off
	go func() {
		defer close(off)
		for lines := bufio.NewReader(acks); ; {
			line, err := lines.ReadString('\n')
			if err != nil {
				break
			}
			g.mu.Lock()
			g.acks = append(g.acks, ack{strings.TrimSpace(line), g, time.Now()})
			g.mu.Unlock()
		}
		_ = qemu.Wait()
		g.ended = time.Now()
	}()
}

func (g *guest) cutPower() {
	_ = g.qemu.Process.Kill()
	<-g.off
}

func (g *guest) isOff() bool {
	select {
	case <-g.off:
		return true
	default:
		return false
	}
}

// try runs a command in the guest, and returns its output with "exit CODE" at the end.
func (g *guest) try(command string) string {
	conn, err := net.DialTimeout("tcp", fmt.Sprintf("10.11.12.%d:23", g.number), 2*time.Second)
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(limit))
	fmt.Fprintln(conn, command)
	out, _ := io.ReadAll(conn)
	return string(out)
}

func (g *guest) sh(command string) {
	g.t.Helper()
	if out := g.try(command); !strings.HasSuffix(out, "exit 0") {
		g.t.Fatalf("%s# %s\n%s", g.name, command, out)
	}
}

func (g *guest) other() *guest { return g.guests[2-g.number] }

// firstAck waits for a record by g after a time, and returns when it came.
func (g *guest) firstAck(after time.Time) (at time.Time) {
	g.t.Helper()
	g.eventually(g.name+" writes", func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		i := slices.IndexFunc(g.acks, func(a ack) bool { return a.by == g && a.at.After(after) })
		if i >= 0 {
			at = g.acks[i].at
		}
		return i >= 0
	})
	return at
}

// hold makes g the holder of a healthy cluster.
func (g *guest) hold() {
	g.t.Helper()
	g.eventually(g.name+" holds, and the other guest could take over", func() bool {
		time.Sleep(time.Second)
		return strings.HasSuffix(g.try("vipd transfer "+g.name), "exit 0") && strings.Contains(g.try("vipd status"), "ready, "+g.other().name)
	})
	g.firstAck(time.Now())
}

// checkDisk fails if two writers have used one number, or the disk lacks an acknowledged record. It returns their number.
func (s *site) checkDisk() int {
	s.t.Helper()
	s.mu.Lock()
	acks := slices.Clone(s.acks)
	s.mu.Unlock()
	disk, err := os.ReadFile(filepath.Join(s.dir, "shared"))
	s.must(err)
	last := -1
	for _, a := range acks {
		var n int
		if _, err := fmt.Sscan(a.record, &n); err != nil || n <= last {
			s.t.Fatalf("%s has acknowledged %q after record %d", a.by.name, a.record, last)
		}
		if last = n; !bytes.HasPrefix(disk[n*sector:], []byte(a.record+"\n")) {
			s.t.Fatalf("the record %q is lost: the disk has %.20q", a.record, disk[n*sector:])
		}
	}
	return len(acks)
}
