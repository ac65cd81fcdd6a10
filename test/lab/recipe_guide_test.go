//go:build integration && stores

package lab

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/test/debian"
	"github.com/vipd/vipd/test/manual"
	"github.com/vipd/vipd/test/testkit"
)

// guided is a recipe that is typed from docs/recipes.md on fresh hosts with Debian. Where the page says in words what
// to do, as "write your VIP into the file", the test does so with commands of its own.
type guided struct {
	*recipe
	steps   *manual.Section
	systems map[*Host]*System
	links   map[string]string // the hosts' further interfaces → their switches, which are bridges on the balancer
	request string            // the command that the page tells a client to repeat
}

// follow boots the hosts and installs vipd. By its end, the test must have typed all steps under the heading.
func (r *recipe) follow(heading string, links map[string]string) *guided {
	g := &guided{recipe: r, systems: map[*Host]*System{}, links: links}
	g.steps = g.section(heading)
	r.t.Cleanup(g.review)
	for _, bridge := range links {
		r.must(r.Balancer.IP("link add " + bridge + " up type bridge"))
	}
	for _, h := range r.Hosts {
		g.plugIn(h)
	}
	g.boot(r.Hosts...)
	tutorial, err := manual.Open("../../docs/tutorial.md")
	r.must(err)
	install, err := tutorial.Block("1. Install", 2)
	r.must(err)
	g.onEach(r.Hosts, install)

	r.allOK = func() {
		for _, h := range r.Hosts {
			g.eventually(h, "vipd status --check")
		}
	}
	r.examine = func(h *Host) error {
		typed, err := g.systems[h].Type(r.t.Context(), "vipd status --check >&2 && vipd doctor -o json")
		return cmp.Or(err, DoctorFindings(h, typed.Stdout))
	}
	return g
}

// review reports the steps that a passed test has left out, or the journals of a failed test.
func (g *guided) review() {
	if !g.t.Failed() {
		g.must(g.steps.AllTyped())
		return
	}
	for h, system := range g.systems {
		r, err := system.Type(context.Background(), "vipd status; systemctl --failed; journalctl --no-pager --lines 60")
		g.t.Logf("%s: %v\n%s", h, err, r.Stdout)
	}
}

func (g *guided) section(heading string) *manual.Section {
	g.t.Helper()
	page, err := manual.Open("../../docs/recipes.md")
	g.must(err)
	section, err := page.Section(heading)
	g.must(err)
	return section
}

// code returns the block or span of the recipe that contains the text.
func (g *guided) code(text string) string {
	g.t.Helper()
	return g.codeIn(g.steps, text)
}

func (g *guided) codeIn(section *manual.Section, text string) string {
	g.t.Helper()
	code, err := section.Code(text)
	g.must(err)
	return code
}

// The hosts run on this machine's kernel, and have no files of modules. So their modprobe makes that kernel load
// nf_conntrack, by a rule that needs the module.
const loadConntrack = "install nf_conntrack nft --check 'table ip probe { chain probe { ct state new; }; }'\n"

// boot starts a fresh Debian on each machine, with vipd's package in /root.
func (g *guided) boot(machines ...*Host) {
	deb := os.Getenv("VIPD_TEST_PACKAGE")
	if deb == "" {
		g.t.Fatal("VIPD_TEST_PACKAGE must be the absolute path of vipd's .deb, as in `make verify STAGES=recipes`")
	}
	script := testkit.Read(g.t, "testdata/debian-recipes")
	root, err := debian.Root(g.t.Context(), script, debian.DefaultCache(), g.t.Output())
	g.must(err)
	for _, h := range machines {
		interfaces := fmt.Sprintf("auto eth0\niface eth0 inet static\naddress %s/24\n", h.Address)
		if h != g.Balancer {
			interfaces += fmt.Sprintf("gateway %s\n", g.Balancer.Address)
		}
		g.systems[h], err = h.Boot(SystemConfig{Root: root, Files: map[string]string{
			"root/" + filepath.Base(deb): testkit.Read(g.t, deb),
			"etc/hostname":               h.Name + "\n",
			"etc/hosts":                  "127.0.0.1 localhost\n127.0.1.1 " + h.Name + "\n",
			"etc/network/interfaces":     interfaces,
			"etc/modprobe.d/lab.conf":    loadConntrack,
		}})
		g.must(err)
	}
	for _, h := range machines {
		g.eventually(h, "systemctl is-system-running")
	}
}

var listedPort = regexp.MustCompile(`(TCP|UDP) (?:port )?(\d+)`)

// firewall is a rule set that admits nothing new but its further rules.
const firewall = `table inet host {
	chain input {
		type filter hook input priority filter; policy drop;
		iif lo accept
		ct state established,related accept
		%s
	}
}`

// openOnlyListedPorts gives the hosts a firewall with the ports that the page lists, and those in more, as in "TCP 80".
func (g *guided) openOnlyListedPorts(more string) {
	g.t.Helper()
	var rules []string
	text := g.section("Steps for every recipe").Text + g.steps.Text + more
	for _, port := range listedPort.FindAllStringSubmatch(text, -1) {
		rules = append(rules, strings.ToLower(port[1])+" dport "+port[2]+" accept")
	}
	file := fmt.Sprintf(firewall, strings.Join(rules, "\n"))
	g.onEach(g.Hosts, "cat >/etc/nftables.conf <<'END'", file, "END", "systemctl enable --now nftables")
}

// plugIn gives a host its further interfaces, which are down.
func (g *guided) plugIn(h *Host) {
	for link, bridge := range g.links {
		const add = "link add %s-%s up master %s type veth peer name %[2]s netns %[4]s"
		g.must(g.Balancer.IP(fmt.Sprintf(add, h, link, bridge, h.ns.name)))
	}
}

// enter types lines that must all succeed, and returns what appears on the screen.
func (g *guided) enter(h *Host, lines string) (string, error) {
	ctx, cancel := context.WithTimeout(g.t.Context(), 10*time.Minute) // apt on a busy machine
	defer cancel()
	r, err := g.systems[h].Type(ctx, "exec 2>&1; set -e\n"+lines)
	if err == nil && r.Code != 0 {
		err = fmt.Errorf("%s# %s\n%sexit code %d", h, lines, r.Stdout, r.Code)
	}
	return WithoutWaits(r.Stdout), err
}

// shell is enter for the test's own goroutine.
func (g *guided) shell(h *Host, lines string) string {
	g.t.Helper()
	printed, err := g.enter(h, lines)
	g.must(err)
	return printed
}

// onEach types the same lines on several hosts at once.
func (g *guided) onEach(hosts []*Host, lines ...string) {
	g.t.Helper()
	var typing errgroup.Group
	for _, h := range hosts {
		typing.Go(func() error {
			_, err := g.enter(h, strings.Join(lines, "\n"))
			return err
		})
	}
	g.must(typing.Wait())
}

// eventually repeats a line until it succeeds.
func (g *guided) eventually(h *Host, line string) {
	g.t.Helper()
	g.retry(func() error {
		_, err := g.enter(h, line)
		return err
	})
}

func (g *guided) retry(try func() error) {
	g.t.Helper()
	err := try()
	for end := time.Now().Add(long); err != nil && time.Now().Before(end); err = try() {
		time.Sleep(200 * time.Millisecond)
	}
	g.must(err)
}

// personalize writes each host's own name and IP into its copy of a file.
func (g *guided) personalize(file string) {
	g.t.Helper()
	for _, h := range g.Hosts {
		g.shell(h, fmt.Sprintf("sed -i 's/10.11.12.4/%s/; s/name: vm1/name: %s/' %s", h.Address, h.Name, file))
	}
}

// formCluster follows the section "Form the cluster".
func (g *guided) formCluster() {
	g.t.Helper()
	steps := g.section("Form the cluster")
	enter := func(host, line string) (string, error) {
		if g.Host(host) == nil {
			return "", nil // a pair has no vm3
		}
		return g.enter(g.Host(host), line)
	}
	g.onEach(g.Hosts, g.codeIn(steps, "vipd check"))
	g.must(manual.Follow(g.codeIn(steps, "vm1# vipd init"), enter))
	status := g.codeIn(steps, "vm1# vipd status")
	g.retry(func() error { return manual.Follow(status, enter) })
	g.must(steps.AllTyped())
	g.wantQuiet()
}

// awaitWarning waits until the status of each host warns with the text, and its doctor reports the text too.
func (g *guided) awaitWarning(text string) {
	g.t.Helper()
	for _, h := range g.Hosts {
		g.eventually(h, fmt.Sprintf("vipd status --check | grep 'WARNING.*%s' && vipd doctor | grep '%[1]s'", text))
	}
}
