package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/manual"
)

//go:embed debian-storage
var storageScript string

// What the recipe names.
const (
	diskName    = "/dev/disk/by-id/shared"
	recipeMount = "/srv/db"
	bmcPassword = "BMC-PASSWORD"
)

// storage is what the recipe for a shared disk asks for: hosts with Debian, each with a BMC and the disk.
type storage struct {
	site
	disk       *lab.SharedDisk
	mountPoint string
	bmcs       map[*lab.System]*lab.BMC
	recipe     *manual.Section
	client     writer
	twice      atomic.Pointer[[]*lab.Host] // hosts that had the file system mounted at once

	background sync.WaitGroup
}

// openStorage boots the hosts, with the package in /root.
func openStorage(hosts int, mountPoint, root, deb string) (s *storage, err error) {
	content, err := os.ReadFile(deb)
	if err != nil {
		return nil, err
	}
	s = &storage{mountPoint: mountPoint, bmcs: make(map[*lab.System]*lab.BMC)}
	if s.tutorial, err = manual.Open("docs/tutorial.md"); err != nil {
		return nil, err
	}
	if s.recipe, err = openSection(recipesPage, "PostgreSQL on a shared disk"); err != nil {
		return nil, err
	}
	if s.Lab, err = lab.New(lab.Config{Hosts: hosts, Floating: floating}); err != nil {
		return nil, err
	}
	s.client.from = s.Client
	if s.disk, err = s.NewSharedDisk(512); err == nil {
		err = s.Client.IP("route del " + floating.String()) // there is no load balancer
	}
	for i := 0; err == nil && i < len(s.Hosts); i++ {
		err = s.bootHost(i, root, map[string]string{"root/" + filepath.Base(deb): string(content)})
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// hardware is a unit that gives a container what a machine has: the disk, and mounts that propagate.
const hardware = `[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -ec 'mount --make-rshared /; mkdir -p /dev/disk/by-id; mknod /dev/sdb b $$(echo %s | tr : " "); ln -s ../../sdb %s'
`

func (s *storage) bootHost(i int, root string, files map[string]string) error {
	h := s.Hosts[i]
	number, err := s.disk.Number(h)
	if err != nil {
		return err
	}
	files["etc/hostname"], files["etc/hosts"] = h.Name+"\n", "127.0.0.1 localhost "+h.Name+"\n"
	files["etc/systemd/network/eth0.network"] = fmt.Sprintf("[Match]\nName=eth0\n[Network]\nAddress=%s/24\nLinkLocalAddressing=no\n", h.Address)
	files["etc/systemd/system/hardware.service"] = fmt.Sprintf(hardware, number, diskName)
	files["etc/systemd/system/sysinit.target.d/hardware.conf"] = "[Unit]\nWants=hardware.service\n"
	system, err := h.Boot(lab.SystemConfig{Root: root, Files: files})
	if err != nil {
		return err
	}
	s.hosts = append(s.hosts, system)
	cut := func() error { return s.disk.CutPower(system, s.mountPoint) }
	s.bmcs[system], err = h.StartBMC(netip.AddrFrom4([4]byte{10, 11, 12, byte(101 + i)}), bmcPassword, cut)
	return err
}

// watchMounts looks for a second mount every millisecond until ctx ends. It then switches both hosts off, since they
// would corrupt a file system in this machine's kernel.
func (s *storage) watchMounts(ctx context.Context) {
	for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
		if hosts := s.disk.Mounted(); len(hosts) > 1 {
			s.twice.Store(&hosts) // first, or the cuts would look like a handover
			for _, h := range hosts {
				_ = s.disk.CutPower(s.system(h), s.mountPoint) // the lab's end does it otherwise
			}
			return
		}
	}
}

// settle waits until all hosts say that all is well and that a failover would work, and the client commits. It returns
// the holder, which alone has the file system.
func (s *storage) settle(ctx context.Context) (holder *lab.System, err error) {
	err = eventually(ctx, 3*time.Minute, func() error {
		for _, host := range s.hosts {
			if _, err := run(ctx, host, `vipd status --check && vipd status -o json | grep -q '"state": *"ready"'`); err != nil {
				return err
			}
		}
		mounted := s.disk.Mounted()
		if len(mounted) != 1 {
			return fmt.Errorf("the file system is mounted on %v", mounted)
		}
		holder = s.system(mounted[0])
		_, err := run(ctx, holder, "test $(vipd leader) = "+holder.Host.Name)
		return err
	})
	if err != nil {
		return nil, err
	}
	return holder, s.client.progresses(ctx)
}

// cuts returns how often the BMCs have switched a host off.
func (s *storage) cuts() (all int, err error) {
	for _, b := range s.bmcs {
		n, failed := b.Cuts()
		all, err = all+n, errors.Join(err, failed)
	}
	return all, err
}

// journals writes what the hosts have logged, also those that are off.
func (s *storage) journals(w io.Writer) {
	for _, host := range s.hosts {
		r, err := host.Type(context.Background(), "vipd status; systemctl --failed --no-legend; "+
			"journalctl --no-pager --lines 60 -u 'vipd*' -u 'postgresql*' -u apache2")
		fmt.Fprintf(w, "\n== %s: %v\n%s%s\n", host.Host, err, r.Stdout, host.Log())
	}
}
