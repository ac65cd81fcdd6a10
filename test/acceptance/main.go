package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/test/debian"
	"github.com/vipd/vipd/test/lab"
)

//go:embed debian
var debianScript string

func main() { lab.Main(program) }

// program is a [lab.Program].
func program(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	f := flag.NewFlagSet("acceptance", flag.ContinueOnError)
	f.SetOutput(stderr)
	first := f.String("package", "", "the .deb to install")
	cache := f.String("cache", debian.DefaultCache(), "the directory in which the Debian of the hosts is kept")
	ansible := f.String("ansible", "", "the absolute path of a conda environment with ansible-core, to use instead of Debian's")
	shared := f.Bool("storage", false, "test the recipe for a shared disk instead")
	onAzure := f.Bool("azure", false, "test the cloud-init of the Azure templates instead")
	var services *regexp.Regexp
	f.Func("services", "test the services of Debian whose names match this `regexp` instead", func(pattern string) (err error) {
		services, err = regexp.Compile(pattern)
		return err
	})
	chosen := steps
	f.Func("steps", "run only the steps whose titles match this `regexp`; a step may need earlier ones", func(pattern string) error {
		titles, err := regexp.Compile(pattern)
		if err == nil {
			chosen = append(steps[:1:1], slices.DeleteFunc(slices.Clone(steps[1:]), func(s step) bool { return !titles.MatchString(s.title) })...)
		}
		return err
	})
	if f.Parse(args) != nil {
		return 2 // f has said why
	}
	var err error
	switch {
	case *shared:
		err = acceptStorage(ctx, *first, *cache, stdout, stderr)
	case *onAzure:
		err = accept(ctx, azureSteps, *first, *cache, "", stdout, stderr)
	case services != nil:
		err = acceptServices(ctx, services, *first, *cache, stdout, stderr)
	default:
		err = accept(ctx, chosen, *first, *cache, *ansible, stdout, stderr)
	}
	if err != nil {
		lab.Complain(stderr, "acceptance", err)
		return 1
	}
	return 0
}

// accept boots the hosts and does the steps.
func accept(ctx context.Context, steps []step, first, cache, ansible string, stdout, stderr io.Writer) error {
	root, err := debian.Root(ctx, debianScript, cache, stdout)
	if err != nil {
		return err
	}
	files, err := files(ctx, first)
	if err != nil {
		return err
	}
	s, err := openSite(root, files)
	if err != nil {
		return err
	}
	s.otherAnsible = ansible
	var failed []string
	for _, step := range steps {
		if err := s.take(ctx, step, stdout); err != nil {
			fmt.Fprintf(stderr, "%s: %v\n", step.title, err)
			s.journals(stderr)
			failed = append(failed, step.title)
			s.switchOn(ctx)
		}
		if ctx.Err() != nil {
			break
		}
	}
	if len(failed) > 0 {
		err = fmt.Errorf("failed: %s", strings.Join(failed, "; "))
	}
	return errors.Join(err, context.Cause(ctx), s.prober.Stop(), s.Close())
}

// step is something that operators do. Afterwards one host must hold the address.
type step struct {
	title string
	do    func(*site, context.Context) error
}

var steps = []step{
	{"boot", (*site).up},
	{"one command: refusals change nothing", (*site).refusals},
	{"one command per host, for nginx", (*site).oneCommand},
	{"one command: nginx hangs", hangs("nginx")},
	{"one command for a second instance", (*site).database},
	{"purge nginx and vipd", (*site).purge},
	{"install with apt", (*site).install},
	{"form the cluster", (*site).form},
	{"take a host away", (*site).crash},
	{"transfer, pause, reload, watch", (*site).work},
	{"add a VIP and a check", (*site).addVIPAndCheck},
	{"ask as a user; journal, report", (*site).look},
	{"reboot of the holder", (*site).reboot},
	{"reboot is not fenced", rebootsUnfenced("")},
	{"reboot is not fenced: without root", rebootsUnfenced(withoutRoot)},
	{"reboot is not fenced: After=apache2", rebootsUnfenced(afterApache)},
	{"reboot is not fenced: both", rebootsUnfenced(withoutRoot + afterApache)},
	{"stop and start", (*site).stop},
	{"restart", (*site).restart},
	{"kill -9", (*site).kill},
	{"restart and reload Apache", stays(restarting("systemctl restart apache2"), "systemctl reload apache2")},
	{"reinstall Apache", stays(restarting("apt install --reinstall apache2 apache2-bin"))},
	{"daemon-reload, daemon-reexec", stays("systemctl daemon-reload", "systemctl daemon-reexec")},
	{"reload firewalld and NetworkManager", stays("firewall-cmd --complete-reload", "systemctl restart NetworkManager", "nmcli device reapply eth0")},
	{"kill -9 Apache; systemd restarts it", stays(restarting("systemctl kill --signal KILL apache2"))},
	{"kill -9 Apache; it stays dead", (*site).killApache},
	{"start Apache on a standby", (*site).startOnStandby},
	{"scripts outside and in the sandbox", (*site).scripts},
	{"freeze, until the watchdog", (*site).freeze},
	{"all hosts off and on, in each order", (*site).allOff},
	{"upgrade while serving", (*site).upgrade},
	{"one file: form, and replace a host", (*site).formFromOneFile},
	{"purge", (*site).purge},
	{"install again, as README says", inPair((*site).again)},
	{"notify script, as README says", inPair((*site).notify)},
	{"purge again", inPair((*site).purge)},
	{"pair: form it, and cut the power", inPair((*site).formPair)},
	{"pair: add a VIP and a check", inPair((*site).addVIPAndCheck)},
	{"pair: reboot of the holder", inPair((*site).reboot)},
	{"pair: kill -9", inPair((*site).kill)},
	{"pair: Apache hangs", inPair(hangs("apache2"))},
	{"pair: both off, one returns", inPair((*site).oneReturns)},
	{"pair: purge", inPair((*site).purge)},
	{"new machines with cloud-init", (*site).cloudInit},
	{"purge once more", (*site).purge},
	{"install with Ansible", (*site).ansible},
	{"upgrade with Ansible", (*site).ansibleUpgrade},
	{"purge after Ansible", (*site).purge},
	{"pair with cloud-init", inPair((*site).cloudInit)},
	{"pair with cloud-init: power cut", inPair((*site).cutPower)},
	{"pair with cloud-init: purge", inPair((*site).purge)},
	{"pair with Ansible", inPair((*site).ansiblePair)},
	{"pair with Ansible: upgrade", inPair((*site).ansibleUpgrade)},
	{"pair with Ansible: an OCF item", inPair((*site).ansibleResource)},
	{"pair with Ansible: purge", inPair((*site).purge)},
	{"migrate from keepalived", (*site).migrate},
	{"cutover: keepalived with HAProxy", inPair((*site).importProxyPair)},
	{"cutover: refusals", inPair((*site).refuseCutovers)},
	{"cutover: to vipd", inPair((*site).cutProxyOver)},
	{"cutover: back to keepalived", inPair((*site).rollProxyBack)},
	{"cutover: again, and purge", inPair((*site).repeatCutover)},
	{"cutover: keepalived with PostgreSQL", inPair((*site).importDatabasePair)},
	{"cutover: PostgreSQL to vipd", inPair((*site).cutDatabaseOver)},
	{"cutover: PostgreSQL back", inPair((*site).rollDatabaseBack)},
	{"cutover: purge PostgreSQL", inPair((*site).purgeDatabase)},
}

// take does a step, and says how long it took and what clients could notice.
func (s *site) take(ctx context.Context, step step, stdout io.Writer) error {
	began, from := time.Now(), s.prober.Now()
	fmt.Fprintf(stdout, "%-38s", step.title)
	s.remark = ""
	err := step.do(s, ctx)
	seen := s.prober.Timeline(from)
	fmt.Fprintf(stdout, "%4.0f s   no answer for at most %s, two answers for %s\n",
		time.Since(began).Seconds(), lab.Millis(seen.Longest()), lab.Millis(seen.Overlap()))
	if s.remark != "" {
		fmt.Fprintf(stdout, "  %s\n", s.remark)
	}
	if two := seen.Overlap(); err == nil && two > 0 {
		err = fmt.Errorf("two hosts answered for %v", two)
	}
	return err
}
