//go:build integration && stores

package lab

import (
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/test/testkit"
)

// container is a user namespace with its own mounts and network, which has taken a host's eth0.
type container struct {
	*recipe
	pid     int
	context int // the descriptor of its BPF file system, see ./container
	input   io.Writer
	output  io.Reader
	vipd    string // a script that runs vipd inside, the daemon with the unit's capabilities
}

func (r *recipe) startContainer(h *Host, program string) *container {
	r.t.Helper()
	c := &container{recipe: r}
	cmd := exec.CommandContext(r.t.Context(), "unshare", "--map-root-user", "--mount", "--net", program)
	cmd.Stderr = os.Stderr
	var err error
	c.input, err = cmd.StdinPipe()
	r.must(err)
	c.output, err = cmd.StdoutPipe()
	r.must(err)
	r.must(h.ns.start(cmd))
	r.t.Cleanup(func() { cmd.Wait() })
	c.pid = cmd.Process.Pid
	_, err = fmt.Fscanln(c.output, &c.context)
	r.must(err)

	enter := fmt.Sprintf("nsenter --target %d --user --mount --net --preserve-credentials ", c.pid)
	r.must(h.IP("link set eth0 netns " + strconv.Itoa(c.pid)))
	r.run(h, "sh", "-c", enter+"sh -ec 'ip link set lo up; ip link set eth0 up; ip address add "+h.Address.String()+"/24 dev eth0'")
	script := fmt.Sprintf(`#!/bin/sh
[ "$3" != run ] || confine='%s'
exec %s $confine %s "$@"`, strings.Join(confined(unitCapabilities), " "), enter, vipdOf(r.t))
	c.vipd, err = h.WriteFile("vipd-inside", script, 0o755)
	r.must(err)
	return c
}

// delegate does the host's part, as Incus and LXD do.
func (c *container) delegate(options map[string]string) {
	c.t.Helper()
	process, err := unix.PidfdOpen(c.pid, 0)
	c.must(err)
	defer unix.Close(process)
	context, err := unix.PidfdGetfd(process, c.context, 0)
	c.must(err)
	defer unix.Close(context)
	for name, value := range options {
		c.must(unix.FsconfigSetString(context, name, value))
	}
	c.must(unix.FsconfigCreate(context))
	fmt.Fprintln(c.input)
	_, err = fmt.Fscanln(c.output, new(string))
	c.must(err)
}

// documentedToken returns the mount options in the manual.
func documentedToken(t *testing.T) map[string]string {
	options := map[string]string{}
	row := regexp.MustCompile("(?m)^\\| `(delegate_\\w+)=(\\S+)`")
	for _, found := range row.FindAllStringSubmatch(testkit.Read(t, "../../docs/container.md"), -1) {
		options[found[1]] = found[2]
	}
	return options
}

func TestRecipeBPFToken(t *testing.T) {
	program := filepath.Join(t.TempDir(), "container")
	if out, err := exec.Command("go", "build", "-o", program, "./container").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	size := Config{Floating: netip.MustParseAddr("10.11.12.20")}
	start := func(r *recipe, h *Host, c *container) {
		cfg := VipdConfig{Binary: c.vipd, FullRoot: true, Detect: detect, More: "relay: true"}
		r.starts(r.t, h, func() (*Daemon, error) { return h.StartVipd(cfg) })
	}

	t.Run("hints", func(t *testing.T) {
		r := newRecipeIn(t, size, "", nil)
		h := r.Hosts[0]
		c := r.startContainer(h, program)
		start(r, h, c)
		checkSays := func(want string) {
			t.Helper()
			if got, err := h.Vipd(t.Context(), "check"); err != nil || got.Code == 0 || !strings.Contains(got.Stderr, want) {
				t.Errorf("vipd check: %+v, %v; want a failure with %q", got, err, want)
			}
		}
		checkSays("without a BPF token")
		options := documentedToken(t)
		options["delegate_maps"] = "array" // too few for the relay
		c.delegate(options)
		checkSays("token must allow")
	})

	t.Run("failover", func(t *testing.T) {
		r := newRecipeIn(t, size, "", nil)
		for _, h := range r.Hosts {
			c := r.startContainer(h, program)
			c.delegate(documentedToken(t))
			start(r, h, c)
			r.types(t, h, 0, "check")
		}
		r.must(r.FormCluster(t.Context()))
		r.must(r.SkipBalancer())
		holder := func() *Host {
			r.allOK()
			return r.Host(r.types(t, r.Hosts[0], 0, "leader"))
		}
		// A host's programs cannot see the container's addresses, so the client's neighbour entry shows who answers.
		awaitOther := func(old *Host) {
			testkit.Eventually(t, "another host than "+old.Name+" answers", func() bool {
				out, err := r.Client.Run(t.Context(), "sh", "-ec", "ping -c 1 -W 1 10.11.12.20; ip neighbour show 10.11.12.20")
				return err == nil && !strings.Contains(out, hexMAC(old.MAC()))
			})
		}
		old := holder()
		r.transfer(old)
		awaitOther(old)
		old = holder()
		r.types(t, old, 0, "restart")
		old = holder()
		r.must(r.daemons[old].Signal(unix.SIGSTOP))
		awaitOther(old)
		r.must(r.daemons[old].Signal(unix.SIGKILL))
		old = holder()
		r.crash(old)
		awaitOther(old)
		r.must(old.Heal())
		r.allOK()
	})
}
