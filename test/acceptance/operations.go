package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"time"

	"github.com/vipd/vipd/test/lab"
)

// crash takes the power from the holder, and gives it back.
func (s *site) crash(ctx context.Context) error {
	return s.loses(ctx, func(holder *lab.System) error { return holder.Host.Crash() }, s.powerOn)
}

// stop stops vipd on the holder, and starts it again.
func (s *site) stop(ctx context.Context) error {
	return s.typed(ctx, "systemctl stop vipd", "systemctl start vipd")
}

// restart restarts vipd on the holder.
func (s *site) restart(ctx context.Context) error {
	return s.typed(ctx, "systemctl restart vipd", "true")
}

// kill kills vipd on the holder. systemd starts it again.
func (s *site) kill(ctx context.Context) error {
	return s.typed(ctx, "systemctl kill --kill-whom=main --signal KILL vipd", "true")
}

// freeze stops the process of vipd on the holder. The watchdog of systemd ends the process, and
// systemd starts vipd again.
func (s *site) freeze(ctx context.Context) error {
	return s.typed(ctx, "systemctl kill --kill-whom=main --signal STOP vipd",
		"timeout 50 sh -c 'until journalctl --no-pager --unit vipd | grep --quiet \"Watchdog timeout\"; do sleep 0.5; done'")
}

// typed types a line on the holder, which must lose the address, and then a line that repairs it.
func (s *site) typed(ctx context.Context, trouble, repair string) error {
	do := func(line string) func(*lab.System) error {
		return func(host *lab.System) error {
			_, err := run(ctx, host, line)
			return err
		}
	}
	return s.loses(ctx, do(trouble), func(_ context.Context, host *lab.System) error { return do(repair)(host) })
}

// loses makes trouble for the holder. Another host must take over before the trouble is repaired.
func (s *site) loses(ctx context.Context, trouble func(*lab.System) error, repair func(context.Context, *lab.System) error) error {
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	if err := trouble(holder); err != nil {
		return err
	}
	if _, err := s.moved(ctx, holder); err != nil {
		return err
	}
	return repair(ctx, holder)
}

// shutDown types a command that ends the system, and waits for the end. From then on the host is
// silent.
func (s *site) shutDown(ctx context.Context, host *lab.System, command string) error {
	if _, err := run(ctx, host, command); err != nil {
		return err
	}
	err := eventually(ctx, 30*time.Second, func() error {
		if host.Running() {
			return fmt.Errorf("%s still runs after %s", host.Host, command)
		}
		return nil
	})
	return errors.Join(err, host.Host.Crash())
}

// powerOn boots a host that is off or has crashed.
func (s *site) powerOn(_ context.Context, host *lab.System) error {
	return errors.Join(host.Host.Heal(), host.Host.Reboot())
}

// look asks vipd as users do, and reads its log in the journal.
func (s *site) look(ctx context.Context) error {
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	for _, question := range []struct{ line, answer string }{
		{"useradd --groups vipd alice; runuser -u alice vipd leader", "^" + holder.Host.Name + "\n$"},
		{"runuser -u alice vipd transfer 2>&1", "^vipd: this command requires root"},
		{"runuser -u nobody vipd status 2>&1", "^vipd: no permission to use /run/vipd/vipd.sock"},
		{"journalctl --no-pager VIPD_TERM=$(vipd status -o json | grep -o '\"term\": *[0-9]*' | head -1 | grep -o '[0-9]*$')", `lease gained`},
		{"journalctl --no-pager MESSAGE_ID=6f8d1996291740c09cee249d6317302a", `lease gained`},
		{"vipd report && tar tzf vipd-report-*.tar.gz", `(?s)status\.json.*log\.txt`},
		{
			"echo nonsense: 1 >>/etc/vipd/vipd.yaml; systemctl reload vipd 2>&1; journalctl --no-pager --unit vipd --lines 20",
			`(?s)Job for vipd.service failed.*unknown key "nonsense"`,
		},
		{"sed -i /nonsense/d /etc/vipd/vipd.yaml; systemctl reload vipd && systemctl is-active vipd-close", "^active\n$"},
	} {
		r, err := holder.Type(ctx, question.line)
		if err != nil {
			return err
		}
		if !regexp.MustCompile(question.answer).MatchString(r.Stdout) {
			return fmt.Errorf("%s# %s\n%s%s\nshould match %q", holder.Host, question.line, r.Stdout, r.Stderr, question.answer)
		}
	}
	return nil
}

// allOff shuts all hosts down and boots them, in each order.
func (s *site) allOff(ctx context.Context) error {
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		if _, err := s.whole(ctx); err != nil {
			return err
		}
		for _, i := range order {
			if err := s.shutDown(ctx, s.hosts[i], "poweroff"); err != nil {
				return err
			}
		}
		for _, i := range order {
			if err := s.powerOn(ctx, s.hosts[i]); err != nil {
				return err
			}
			lab.Pause(ctx, time.Second)
		}
	}
	_, err := s.whole(ctx)
	return err
}

// upgrade installs the next version on all hosts, and restarts vipd on one host after the other, the
// holder last. On the holder the package does both.
func (s *site) upgrade(ctx context.Context) error {
	return s.unnoticed(ctx, func(holder *lab.System) error {
		const install = "apt install ./next/vipd_*.deb"
		for _, host := range s.others(holder) {
			if _, err := run(ctx, host, install+" && vipd status | grep 'another version of vipd was installed' && vipd restart"); err != nil {
				return err
			}
			if err := s.reached(ctx); err != nil {
				return err
			}
		}
		_, err := run(ctx, holder, "touch /etc/vipd/restart-on-upgrade && "+install+" | grep 'runs the new version'")
		return err
	})
}

// unnoticed upgrades all hosts under load. No request may fail, no connection break, and Apache must stay the
// same process.
func (s *site) unnoticed(ctx context.Context, upgrade func(holder *lab.System) error) error {
	holder, err := s.whole(ctx)
	if err != nil {
		return err
	}
	const process = "systemctl show -p MainPID -p InvocationID apache2"
	before, err := run(ctx, holder, process)
	if err != nil {
		return err
	}
	began, load, clients := time.Now(), s.StartLoad(25), s.StartPersistentLoad(5)
	err = upgrade(holder)
	lab.Pause(ctx, time.Second) // a late switchover counts too
	load.Stop()
	clients.Stop()
	if err != nil {
		return err
	}
	requests := load.Requests(began)
	s.remark = fmt.Sprintf("%d requests", len(requests))
	if i := slices.IndexFunc(requests, func(r lab.Request) bool { return r.Err != nil }); i >= 0 {
		return fmt.Errorf("the request at %s has failed: %w", requests[i].At.Format(time.StampMilli), requests[i].Err)
	}
	orderly := func(b lab.Break) bool { return errors.Is(b.Err, io.EOF) } // Apache's MaxKeepAliveRequests
	if breaks := slices.DeleteFunc(clients.Breaks(), orderly); len(breaks) > 0 {
		return fmt.Errorf("connections were lost: %v", breaks)
	}
	if after, err := run(ctx, holder, process); err != nil || after != before {
		return errors.Join(fmt.Errorf("the service was %q, and is %q", before, after), err)
	}
	if _, err := s.whole(ctx); err != nil {
		return err
	}
	versions, err := run(ctx, s.hosts[0], "vipd status | grep -c ' next$'")
	if err == nil && versions != fmt.Sprintln(len(s.hosts)) {
		err = fmt.Errorf("%s hosts run the next version", versions)
	}
	return err
}

// reached waits until all voters are reachable, as the manual says before the next host.
func (s *site) reached(ctx context.Context) error {
	check := "vipd status | grep '^3 voters reachable'"
	if len(s.hosts) == 2 { // the status of a pair counts no voters
		check = "vipd status | grep -c '^vm[12] .* healthy ' | grep -x 2"
	}
	return eventually(ctx, 20*time.Second, func() error {
		for _, host := range s.hosts {
			if _, err := run(ctx, host, check); err != nil {
				return err
			}
		}
		return nil
	})
}

// purge takes vipd and the web server off all hosts. Nothing of vipd is left there.
func (s *site) purge(ctx context.Context) error {
	for _, host := range s.hosts[1:] { // the last member can't leave
		if _, err := run(ctx, host, "vipd leave --yes --two-voters"); err != nil {
			return err
		}
	}
	if err := s.everywhere(ctx, "systemctl disable --now vipd && apt purge vipd apache2 nginx nginx-common"+andOwnFiles); err != nil {
		return err
	}
	for _, host := range s.hosts {
		if left, err := run(ctx, host, whatIsLeft); err != nil || left != "" {
			return errors.Join(err, fmt.Errorf("what a purge leaves on %s:\n%s", host.Host, left))
		}
	}
	return nil
}

// andOwnFiles follows a purge, which keeps the files that the steps have written or edited, and then the account too.
const andOwnFiles = ` && if [ -e /etc/vipd ]; then rm -r /etc/vipd; userdel vipd; ! getent group vipd || groupdel vipd; fi`

// whatIsLeft prints what vipd has on a host. Logs and the files of this program do not count.
const whatIsLeft = `
find / -xdev -name '*vipd*' -not -path '/root/*' -not -path '/srv/*' -not -path '/var/lib/dpkg/*' -not -path '/var/log/*' -not -path '/var/cache/*'
find /run -name '*vipd*'
ip -brief address | grep 10.11.12.20
ip -brief link | grep vipd
grep vipd /etc/passwd /etc/group
systemctl list-units --all --no-legend '*vipd*' | grep -vF .slice # systemd keeps the slices of instances
true`
