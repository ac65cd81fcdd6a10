package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/test/debian"
	"github.com/vipd/vipd/test/lab"
)

// storageStep needs the step before it.
type storageStep struct {
	title string
	do    func(*storage, context.Context) error
	fails error
}

// storageSteps follow the recipe for a shared disk. The last two take a protection away, and pass only if the checks
// then fail.
var storageSteps = []storageStep{
	{"install, as the recipe says", (*storage).install, nil},
	{"find nothing wrong", (*storage).examine, nil},
	{"find an obstacle on a standby", (*storage).findObstacle, nil},
	{"test the failover, as it says", (*storage).testFailover, nil},
	{"switch over to each host", (*storage).switchOver, nil},
	{"reboot the holder", (*storage).rebootHolder, nil},
	{"partition the holder", (*storage).partition, nil},
	{"restart the switch", (*storage).restartSwitch, nil},
	{"the same with one host off", (*storage).restartSwitchOfTwo, nil},
	{"cut the site's power", (*storage).cutSitePower, nil},
	{"lose the holder and its BMC", (*storage).loseHolderAndBMC, nil},
	{"control: asynchronous commits", (*storage).cutPowerUnsynced, errRowsLost},
	{"control: no fencing", (*storage).freezeUnfenced, errMountedTwice},
}

// pairStorageSteps follow the same recipe on a pair in the mode fence.
var pairStorageSteps = []storageStep{
	{"install on a pair", (*storage).install, nil},
	{"find nothing wrong", (*storage).examine, nil},
	{"find an obstacle on a standby", (*storage).findObstacle, nil},
	{"test the failover, as it says", (*storage).testFailover, nil},
	{"switch over to each host", (*storage).switchOver, nil},
	{"reboot the holder", (*storage).rebootHolder, nil},
	{"block the peer port", (*storage).blockPeerPort, nil},
	{"pull the holder's cable", (*storage).pullCable, nil},
	{"cut the site's power", (*storage).cutSitePower, nil},
	{"lose the holder and its BMC", (*storage).loseHolderAndBMC, nil},
}

var (
	errRowsLost     = errors.New("acknowledged rows are lost")
	errMountedTwice = errors.New("the file system is mounted twice")
)

// examine checks that the status and the doctor are quiet on each host of the healthy recipe.
func (s *storage) examine(ctx context.Context) error {
	if _, err := s.settle(ctx); err != nil {
		return err
	}
	return s.doctor(ctx)
}

// findObstacle lets another program take PostgreSQL's port on a standby. The status and the doctor of each host must
// then name that standby and the port, and be quiet again once the port is free.
func (s *storage) findObstacle(ctx context.Context) error {
	holder, err := s.settle(ctx)
	if err != nil {
		return err
	}
	standby := s.others(holder)[0]
	const intrude = "systemd-run --unit intruder systemd-socket-activate --listen 0.0.0.0:5432 sleep infinity"
	if _, err := run(ctx, standby, intrude); err != nil {
		return err
	}
	for _, host := range s.hosts {
		for _, line := range []string{"vipd status --check", "vipd doctor"} {
			warned := func() error { return warns(ctx, host, line, standby.Host.Name, ":5432") }
			if err := eventually(ctx, 2*time.Minute, warned); err != nil {
				return err
			}
		}
	}
	if _, err := run(ctx, standby, "systemctl stop intruder"); err != nil {
		return err
	}
	return s.examine(ctx)
}

// warns returns an error unless a command exits with 1, and prints all the texts.
func warns(ctx context.Context, on *lab.System, line string, texts ...string) error {
	r, err := on.Type(ctx, line)
	lacks := func(text string) bool { return !strings.Contains(r.Stdout, text) }
	if err == nil && (r.Code != 1 || slices.ContainsFunc(texts, lacks)) {
		err = fmt.Errorf("%s# %s\nexit code %d, want 1 and %q\n%s", on.Host, line, r.Code, texts, r.Stdout)
	}
	return err
}

// acceptStorage follows docs/fencing.md, and tests the recipe on a pair and then on three hosts.
func acceptStorage(ctx context.Context, deb, cache string, stdout, stderr io.Writer) error {
	root, err := debian.Root(ctx, storageScript, cache, stdout)
	if err != nil {
		return err
	}
	if err := acceptStorageGuide(ctx, root, deb, stdout, stderr); err != nil {
		return err
	}
	if err := runStorageSteps(ctx, 2, pairStorageSteps, root, deb, stdout, stderr); err != nil {
		return err
	}
	return runStorageSteps(ctx, 3, storageSteps, root, deb, stdout, stderr)
}

func runStorageSteps(ctx context.Context, hosts int, steps []storageStep, root, deb string, stdout, stderr io.Writer) error {
	s, err := openStorage(hosts, recipeMount, root, deb)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	s.background.Go(func() { s.watchMounts(ctx) })
	s.background.Go(func() { s.client.run(ctx) })
	for _, step := range steps {
		began := time.Now()
		fmt.Fprintf(stdout, "%-32s", step.title)
		found := s.check(step.do(s, ctx))
		fmt.Fprintf(stdout, "%4.0f s   %6d rows, no commit for at most %s\n", time.Since(began).Seconds(), len(s.client.rows()), lab.Millis(s.client.takePause()))
		if !errors.Is(found, step.fails) {
			err = fmt.Errorf("%s: got %w, want %w", step.title, orNothing(found), orNothing(step.fails))
			s.journals(stderr)
			break
		}
		if found != nil {
			fmt.Fprintf(stdout, "  as it must be: %v\n", found)
		}
	}
	stop()
	s.background.Wait()
	return errors.Join(err, s.Close())
}

func orNothing(err error) error {
	if err == nil {
		return errors.New("no failure")
	}
	return err
}

// check returns what is wrong after a step with that result.
func (s *storage) check(err error) error {
	if hosts := s.twice.Load(); hosts != nil {
		return fmt.Errorf("%w: on %v", errMountedTwice, *hosts)
	}
	if err != nil {
		return err
	}
	lost, err := s.client.lost()
	if err == nil && len(lost) > 0 {
		return fmt.Errorf("%w: %d, from number %d on", errRowsLost, len(lost), lost[0])
	}
	return err
}

// moves makes trouble for the holder. Another host must then serve the client, and fencing must have switched off that
// many hosts. The old holder is started again if it is off.
func (s *storage) moves(ctx context.Context, fenced int, trouble func(holder *lab.System) error) error {
	holder, err := s.settle(ctx)
	if err != nil {
		return err
	}
	before, _ := s.cuts() // the error lasts
	if err := trouble(holder); err != nil {
		return err
	}
	if err := eventually(ctx, 2*time.Minute, func() error {
		if mounted := s.disk.Mounted(); s.twice.Load() == nil && (len(mounted) != 1 || mounted[0] == holder.Host) {
			return fmt.Errorf("%s should hand the file system over, and it is mounted on %v", holder.Host, mounted)
		}
		return nil
	}); err != nil || s.twice.Load() != nil {
		return err
	}
	if err := s.client.progresses(ctx); err != nil {
		return err
	}
	if after, err := s.cuts(); err != nil || after-before != fenced || fenced > 0 && holder.Running() {
		return errors.Join(err, fmt.Errorf("%d hosts were fenced, want %d; %s runs: %t", after-before, fenced, holder.Host, holder.Running()))
	}
	if !holder.Running() {
		err = s.powerUp(ctx, holder)
	}
	if err == nil {
		_, err = s.settle(ctx)
	}
	return err
}

// types returns a trouble that is a command on the holder.
func types(ctx context.Context, line string) func(*lab.System) error {
	return func(holder *lab.System) error {
		_, err := run(ctx, holder, line)
		return err
	}
}

// switchOver goes round once, so that the first holder mounts what the others have written.
func (s *storage) switchOver(ctx context.Context) error {
	for range s.hosts {
		if err := s.moves(ctx, 0, func(holder *lab.System) error {
			next := s.hosts[(slices.Index(s.hosts, holder)+1)%len(s.hosts)]
			return types(ctx, "vipd transfer "+next.Host.Name)(holder)
		}); err != nil {
			return err
		}
	}
	return nil
}

func (s *storage) rebootHolder(ctx context.Context) error {
	return s.moves(ctx, 0, func(holder *lab.System) error { return s.shutDown(ctx, holder, "reboot") })
}

// partition cuts the holder off from its peers, but not from the client or the disk.
func (s *storage) partition(ctx context.Context) error {
	return s.moves(ctx, 1, func(holder *lab.System) error { return holder.Host.CutPeers(lab.Both) })
}

// pullCable leaves the holder running, with the disk.
func (s *storage) pullCable(ctx context.Context) error {
	return s.moves(ctx, 1, func(holder *lab.System) error { return holder.Host.PullCable() })
}

// cutPower also proves that the cut loses what was not synced. The agent finds the host off.
func (s *storage) cutPower(ctx context.Context) error {
	const unsynced = recipeMount + "/unsynced"
	if err := s.moves(ctx, 0, func(holder *lab.System) error {
		return errors.Join(types(ctx, "rm -f "+unsynced+"; echo cached >"+unsynced)(holder), s.bmcs[holder].Fail())
	}); err != nil {
		return err
	}
	holder, err := s.settle(ctx)
	if err == nil {
		_, err = run(ctx, holder, "! grep -s cached "+unsynced)
	}
	return err
}

// cutPowerUnsynced cuts the power of a server that acknowledges commits before it has written them.
func (s *storage) cutPowerUnsynced(ctx context.Context) error {
	for _, sql := range []string{"ALTER SYSTEM SET synchronous_commit = off", "ALTER SYSTEM SET wal_writer_delay = '10s'", "SELECT pg_reload_conf()"} {
		if _, err := ask(s.Client, sql); err != nil {
			return err
		}
	}
	return s.cutPower(ctx)
}

// freezeUnfenced removes the key fencing, which vipd must refuse at first, and freezes the daemon.
func (s *storage) freezeUnfenced(ctx context.Context) error {
	if err := s.everywhere(ctx, `set -e
sed -i '/^fencing:/,$d' /etc/vipd/vipd.yaml
if vipd reload; then exit 1; fi
sed -i 's/^    ocf: .*/&\n    allow_unfenced: true/' /etc/vipd/vipd.yaml
vipd reload`); err != nil {
		return err
	}
	return s.freezeDaemon(ctx, 0)
}
