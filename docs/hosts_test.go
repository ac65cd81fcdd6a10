//go:build integration

package docs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

// elsewhere are the programs that do nothing on the hosts of this test, and why. All else in the
// lines around them is done, also each vipd.
var elsewhere = map[string]string{
	"apt":              "`make verify STAGES=acceptance` installs the package; here the hosts have its files",
	"firewall-cmd":     "`make verify STAGES=acceptance` has hosts with firewalld",
	"dnf":              "the hosts are Debian; `make verify STAGES=reproduce` looks into the package for rpm",
	"chcon":            "`make verify STAGES=selinux` has a guest with SELinux",
	"restorecon":       "`make verify STAGES=selinux` has a guest with SELinux",
	"bpftool":          "looks at what the tests of vip look at",
	"make":             "takes minutes; it only looks whether there is such a target",
	"ansible-playbook": "`make verify STAGES=acceptance` runs the playbook",
	"az":               "needs an account at Azure; the tests of deploy check the templates",
	"terraform":        "needs an account at Azure",
	"aws":              "needs an account at Amazon",
	"docker":           "the hosts have no containers",
	"podman":           "the hosts have no containers",
	"ctr":              "the hosts have no containers",
	"skopeo":           "the hosts have no registry",
	"ssh":              "the hosts have no server for it",
	"check_by_ssh":     "the hosts have no server for it",
}

// site is three booted hosts on which vipd was installed, and a client.
type site struct {
	*lab.Lab
	pages   map[string][]block
	systems map[string]*lab.System
	token   string // the last one that vipd has printed; that of a page is good for nothing
}

const timeout = time.Minute // of each wait and each command; generous for a busy machine

// TestDocuments plays the scripts in testdata. They say in which state the hosts are when a reader types
// what a page shows. Their commands are
//
//	on HOSTS LINE              a line that no page shows is typed on hosts, until it succeeds
//	crash HOST [DELAY]         a host is lost
//	boot HOST, heal HOST       it comes back, or has only lost its network
//	type PAGE BLOCK [HOST…]    the commands of a block are typed, and must print what the page shows
//	show PAGE BLOCK HOST LINE  a block is what a line prints
//	save PAGE BLOCK FILE       a block is written into a file on all hosts
//	check PAGE BLOCK           vipd check finds nothing wrong with a block, or part of a configuration
//	read PAGE BLOCK            vipd reads the commands of a block, and does not obey
//	leave PAGE BLOCK PART      that part of `make verify` types a block, on hosts that have what the block needs
func TestDocuments(t *testing.T) {
	tier.Verify(t)
	files, all := installed(t), map[string][]block{}
	for _, page := range pages(t) {
		all[page] = blocks(t, page)
	}
	commands := map[string]func(*testscript.TestScript, bool, []string){}
	for name, do := range map[string]func(*site, context.Context, []string) error{
		"on": (*site).on, "crash": (*site).crash, "boot": (*site).boot, "heal": (*site).heal,
		"type": of((*site).follow), "show": of((*site).show), "save": of((*site).save), "check": of((*site).check), "read": of((*site).read),
		"leave": of((*site).leave),
	} {
		commands[name] = func(ts *testscript.TestScript, _ bool, args []string) {
			ts.Check(do(ts.Value("site").(*site), t.Context(), args))
		}
	}
	testscript.Run(t, testscript.Params{
		Dir:  "testdata",
		Cmds: commands,
		Setup: func(env *testscript.Env) error {
			l, err := lab.New(lab.Config{})
			if err != nil {
				return err
			}
			env.Defer(func() {
				if err := l.Close(); err != nil {
					t.Errorf("close the lab: %v", err)
				}
			})
			s := &site{Lab: l, pages: all, systems: map[string]*lab.System{}}
			env.Values["site"] = s
			return s.build(t.Context(), files)
		},
	})
}

// of makes a command of one that works on a block.
func of(do func(*site, context.Context, block, []string) error) func(*site, context.Context, []string) error {
	return func(s *site, ctx context.Context, args []string) error {
		b, err := find(s.pages[args[0]], args[1])
		if err != nil {
			return fmt.Errorf("%s: %w", args[0], err)
		}
		b.text = strings.ReplaceAll(b.text, "azure://ACCOUNT/vipd", "vipd://w/shop") // a store that the hosts reach
		if err := do(s, ctx, b, args[2:]); err != nil {
			return fmt.Errorf("%s\n%w", b, err)
		}
		return nil
	}
}

// build boots the hosts.
func (s *site) build(ctx context.Context, files map[string]string) (err error) {
	for _, h := range s.Hosts {
		own := maps.Clone(files)
		own["etc/hostname"] = h.Name + "\n"
		if s.systems[h.Name], err = h.Boot(lab.SystemConfig{Root: "/", Unit: "lab.target", Files: own}); err != nil {
			return err
		}
	}
	s.systems["w"] = s.systems["vm3"]
	return s.on(ctx, []string{"vm1 vm2 vm3", isUp})
}

const isUp = "systemctl is-system-running"

// on types a line on each of the hosts until it succeeds.
func (s *site) on(ctx context.Context, args []string) error {
	for host := range strings.FieldsSeq(args[0]) {
		var printed string
		err := lab.WaitFor(timeout, func() (done bool, err error) {
			printed, done, _ = s.enter(ctx, host, args[1]) // the host may still boot
			return done, nil
		})
		if err != nil {
			return fmt.Errorf("%s# %s\n%s%w", host, args[1], printed, err)
		}
	}
	return nil
}

// enter types a line on a machine. It returns what appears on the screen, and whether the line succeeds.
func (s *site) enter(ctx context.Context, host, line string) (printed string, done bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if s.token != "" {
		line = secret.ReplaceAllString(line, s.token)
	}
	var r lab.Result
	if host == "client" { // ends what would go on for ever. curl shows its progress unless it writes to a terminal
		r, err = s.Client.Exec(ctx, "sh", "-c", "timeout 5 sh <<'END'\n"+line+"\nEND\n[ $? = 0 -o $? = 124 ]")
	} else {
		r, err = s.systems[host].Type(ctx, "exec 2>&1\n"+line)
	}
	if found := secret.FindString(r.Stdout); found != "" {
		s.token = found
	}
	return lab.WithoutWaits(r.Stdout), err == nil && r.Code == 0, err
}

var secret = regexp.MustCompile(`vipdw?1\.[^\s"]+`)

func (s *site) crash(_ context.Context, args []string) error {
	lose := s.Host(args[0]).Crash
	if len(args) == 1 {
		return lose()
	}
	delay, err := time.ParseDuration(args[1])
	time.AfterFunc(delay, func() { _ = lose() }) // the next block shows it
	return err
}

func (s *site) heal(_ context.Context, args []string) error { return s.Host(args[0]).Heal() }

func (s *site) boot(ctx context.Context, args []string) error {
	h := s.Host(args[0])
	return errors.Join(h.Heal(), h.Reboot(), s.on(ctx, []string{h.Name, isUp}))
}

func (s *site) follow(ctx context.Context, b block, hosts []string) error {
	for _, t := range session(b, hosts) {
		if err := s.expect(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

func (s *site) show(ctx context.Context, b block, args []string) error {
	return s.expect(ctx, typed{host: args[0], command: args[1], output: b.text})
}

// query matches the commands that change nothing.
var query = regexp.MustCompile(`^(curl|mountpoint|systemctl is-active|vipd (status|leader|history|explain|events|simulate|doctor|witness status))\b`)

// expect runs a command and compares its output. A query is repeated until the cluster has settled; any
// other command runs once.
func (s *site) expect(ctx context.Context, t typed) (err error) {
	_ = lab.WaitFor(timeout, func() (bool, error) { // on a timeout, err has the last difference
		err = s.try(ctx, t)
		return err == nil || !query.MatchString(t.command), nil
	})
	return err
}

func (s *site) try(ctx context.Context, t typed) error {
	printed, done, err := s.enter(ctx, t.host, t.command)
	switch {
	case err != nil:
	case t.output != "":
		err = differ(t.output, printed)
	case !done:
		err = errors.New("it fails")
	}
	if err != nil {
		return fmt.Errorf("%s# %s\n%s\n%w", t.host, t.command, printed, err)
	}
	return nil
}

func (s *site) save(ctx context.Context, b block, args []string) error {
	for _, h := range s.Hosts {
		own := strings.ReplaceAll(b.text, "name: vm1", "name: "+h.Name)
		line := "mkdir -p " + filepath.Dir(args[0]) + "; cat >" + args[0] + " <<'END'\n" + own + "END\n"
		if err := s.on(ctx, []string{h.Name, line}); err != nil {
			return err
		}
	}
	return nil
}

func (s *site) check(ctx context.Context, b block, _ []string) error {
	text := "\n" + b.text
	if !regexp.MustCompile(`\n(vip:|groups:|  witness: true)`).MatchString(text) {
		text += "vip: {interface: eth0, addresses: [198.51.100.126]}\n"
	}
	return s.on(ctx, []string{"vm1", "vipd check - <<'END'\n" + text + "END\n"})
}

func (s *site) read(ctx context.Context, b block, _ []string) error {
	lines := []string{`vipd() { command vipd "$@" --help; }`, "curl() { :; }", "set -e"}
	for _, t := range session(b, []string{"vm1"}) {
		lines = append(lines, t.command)
	}
	return s.on(ctx, []string{"vm1", strings.Join(lines, "\n")})
}

// leave only checks that the part exists.
func (s *site) leave(ctx context.Context, _ block, args []string) error {
	return s.on(ctx, []string{"vm1", "grep '^part " + args[0] + " ' /root/stages.sh"})
}

// profile lets vipd doctor see a clock that a time service keeps right. The clock is that of this machine.
const profile = `export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin
vipd() {
	if [ "$*" = doctor ]; then
		systemd-run --quiet --pipe --wait --property SystemCallFilter=~adjtimex:0 /usr/bin/vipd doctor
	else
		command vipd "$@"
	fi
}
`

// installed returns the files of the hosts.
func installed(t *testing.T) map[string]string {
	t.Helper()
	vipd, err := lab.BuildVipd(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{
		"etc/systemd/system/lab.target": "[Unit]\nWants=dbus.socket\n",
		"etc/profile":                   profile,
		"root/.profile":                 "",
		"root/.bash_profile":            "",
		"etc/hosts":                     "127.0.0.1 localhost\n10.11.12.4 vm1\n10.11.12.5 vm2\n10.11.12.6 vm3 w\n",
	}
	for name, why := range elsewhere {
		files["usr/local/bin/"+name] = "#!/bin/sh\n# " + why + "\n"
	}
	files["usr/local/bin/make"] += `exec grep --quiet "^$1:" /root/Makefile`
	files["root/Makefile"] = testkit.Read(t, "../Makefile")
	files["root/stages.sh"] = testkit.Read(t, "../tools/stages.sh")
	addPackage(t, files, vipd)
	return files
}

// addPackage adds what the package brings, and in /root/deploy what a checkout has there.
func addPackage(t *testing.T, files map[string]string, vipd string) {
	t.Helper()
	root := t.TempDir()
	if out, err := exec.Command("../tools/install", vipd, root, "/usr").CombinedOutput(); err != nil {
		t.Fatalf("tools/install: %v\n%s", err, out)
	}
	if err := os.CopyFS(filepath.Join(root, "root/deploy"), os.DirFS("../deploy")); err != nil {
		t.Fatal(err)
	}
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			files[path] = testkit.Read(t, filepath.Join(root, path))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
