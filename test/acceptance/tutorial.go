package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/manual"
)

// install runs on each host what the tutorial says, and opens the port for monitoring too.
func (s *site) install(ctx context.Context) error {
	return errors.Join(
		s.onEach(ctx, s.tutorial, "1. Install", 2),
		s.onEach(ctx, s.tutorial, "2. Install the web server", 1),
		s.everywhere(ctx, "firewall-cmd --permanent --add-port=7610/tcp"),
		s.onEach(ctx, s.tutorial, "3. Open the ports", 1),
	)
}

// onEach types the commands of a block on each host.
func (s *site) onEach(ctx context.Context, m manual.Page, heading string, number int) error {
	commands, err := m.Block(heading, number)
	if err != nil {
		return err
	}
	return s.everywhere(ctx, "set -e\n"+commands)
}

// again installs vipd after a purge, and forms a pair as README says.
func (s *site) again(ctx context.Context) error {
	if err := s.everywhere(ctx, "apt install apache2 ./vipd_*.deb"); err != nil {
		return err
	}
	if err := s.follow(ctx, s.readme, "Form a cluster", 3); err != nil {
		return err
	}
	return s.inTurn(ctx, func() error { return s.follow(ctx, s.readme, "Form a cluster", 2) })
}

// notify takes the key services away, as if the reader had omitted --service, and adds README's notify script. The
// reload must start Apache on the holder. A switchover must then stop Apache there, and start it on the new holder.
func (s *site) notify(ctx context.Context) error {
	section, err := s.readme.Section("Use a notify script")
	if err != nil {
		return err
	}
	keys, noKeys := section.Code("hooks:")
	reload, noReload := section.Code("vipd reload")
	holder, err := s.whole(ctx)
	if err := errors.Join(noKeys, noReload, err); err != nil {
		return err
	}
	if err := s.everywhere(ctx, "sed -i /^services:/d /etc/vipd/vipd.yaml"); err != nil {
		return err
	}
	if _, err := run(ctx, holder, "vipd reload --all"); err != nil {
		return err
	}
	stopped := func() error { return s.everywhere(ctx, "! systemctl is-active apache2") }
	if err := eventually(ctx, time.Minute, stopped); err != nil {
		return err
	}
	if _, err := run(ctx, s.hosts[0], "cat >>/etc/vipd/vipd.yaml <<'END'\n"+keys+"END\n"); err != nil {
		return err
	}
	if err := s.spread(ctx); err != nil {
		return err
	}
	if _, err := run(ctx, s.others(holder)[0], reload); err != nil {
		return err
	}
	if after, err := s.whole(ctx); err != nil || after != holder {
		return errors.Join(err, fmt.Errorf("%s does not serve after the reload", holder.Host))
	}
	if err := s.typed(ctx, "vipd transfer", "! systemctl is-active apache2"); err != nil {
		return err
	}
	return s.inTurn(ctx, func() error { return s.reboot(ctx) }, func() error { return s.doctor(ctx) })
}

// form founds the cluster, and looks at it.
func (s *site) form(ctx context.Context) error {
	if err := s.follow(ctx, s.tutorial, "4. Form the cluster", 1); err != nil {
		return err
	}
	return s.inTurn(ctx,
		func() error { return s.follow(ctx, s.tutorial, "4. Form the cluster", 2) },
		func() error { return s.haveOneFile(ctx) },
		func() error { return s.follow(ctx, s.tutorial, "5. See it work", 1) },
		func() error { return s.follow(ctx, s.tutorial, "5. See it work", 2) },
		func() error { return s.doctor(ctx) },
	)
}

// work does what the tutorial does while all hosts run.
func (s *site) work(ctx context.Context) error {
	return s.inTurn(ctx,
		func() error { return s.giveTo(ctx, s.hosts[1]) },
		func() error { return s.follow(ctx, s.tutorial, "7. Switch over", 1) },
		func() error { return s.follow(ctx, s.tutorial, "7. Switch over", 2) },
		func() error { return s.change(ctx) },
		func() error { return s.follow(ctx, s.tutorial, "9. Monitor", 1) },
	)
}

// change adds a line to the configuration of vm1, and then copies the file to the other hosts.
func (s *site) change(ctx context.Context) error {
	if _, err := run(ctx, s.hosts[0], "echo 'admin: {listen: 7610}' >>/etc/vipd/vipd.yaml"); err != nil {
		return err
	}
	if err := s.follow(ctx, s.tutorial, "8. Reload the configuration", 1); err != nil {
		return err
	}
	if err := s.spread(ctx); err != nil {
		return err
	}
	if _, err := run(ctx, s.hosts[0], "vipd reload --all"); err != nil {
		return err
	}
	return s.serveOwnMetrics(ctx)
}

// inTurn does one thing after the other, each when all is well.
func (s *site) inTurn(ctx context.Context, things ...func() error) error {
	for _, do := range things {
		if _, err := s.whole(ctx); err != nil {
			return err
		}
		if err := do(); err != nil {
			return err
		}
	}
	return nil
}

// doctor returns an error if vipd doctor finds anything but the clock: no time service can reach
// the hosts in the lab.
func (s *site) doctor(ctx context.Context) error {
	for _, host := range s.hosts {
		r, err := host.Type(ctx, "vipd doctor")
		if err != nil {
			return err
		}
		found := slices.DeleteFunc(regexp.MustCompile(`(?m)^[!?] (.*)`).FindAllString(r.Stdout, -1), func(line string) bool {
			return strings.HasPrefix(line, "? firewall, not checked") // a standby does not know the service's port
		})
		if len(found) != 1 || !strings.HasPrefix(found[0], "! clock: ") {
			return fmt.Errorf("%s# vipd doctor\n%s%s", host.Host, r.Stdout, r.Stderr)
		}
	}
	return nil
}

// giveTo moves the address to a host, unless that host has it.
func (s *site) giveTo(ctx context.Context, host *lab.System) error {
	_, err := run(ctx, host, `[ "$(vipd leader)" = "$(hostname)" ] || vipd transfer "$(hostname)"`)
	return err
}

// follow types the commands of a session in a document, and compares what they print with what the
// document shows, if it shows anything.
func (s *site) follow(ctx context.Context, m manual.Page, heading string, number int) error {
	block, err := m.Block(heading, number)
	if err != nil {
		return err
	}
	return manual.Follow(block, func(host, line string) (string, error) { return s.typeOn(ctx, host, line) })
}

// typeOn types a line on a machine that a document names. It returns what appears on the screen.
func (s *site) typeOn(ctx context.Context, name, line string) (string, error) {
	if name == "client" {
		return s.Client.Run(ctx, "sh", "-c", line)
	}
	h := s.Host(name)
	if h == nil {
		return "", errors.New("there is no host " + name)
	}
	printed, err := run(ctx, s.system(h), "exec 2>&1\n"+line)
	return lab.WithoutWaits(printed), err
}
