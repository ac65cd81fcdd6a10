package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
)

const storageGuide = "docs/fencing.md"

// acceptStorageGuide follows "Shared storage" in docs/fencing.md on two hosts and a witness.
func acceptStorageGuide(ctx context.Context, root, deb string, stdout, stderr io.Writer) error {
	s, err := openStorage(3, "/var/www/html", root, deb)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	s.background.Go(func() { s.watchMounts(ctx) })
	began := time.Now()
	r := &reader{storage: s}
	r.formWithWitness(ctx)
	r.moveFilesToDisk(ctx)
	r.testDisk(ctx)
	fmt.Fprintf(stdout, "%-32s%4.0f s\n", "follow "+storageGuide, time.Since(began).Seconds())
	if hosts := s.twice.Load(); hosts != nil {
		r.err = fmt.Errorf("%w: on %v", errMountedTwice, *hosts)
	}
	if r.err != nil {
		s.journals(stderr)
	}
	stop()
	s.background.Wait()
	return errors.Join(r.err, s.Close())
}

// formWithWitness makes the cluster from which the guide continues.
func (r *reader) formWithWitness(ctx context.Context) {
	r.installVipd(ctx)
	r.enter(ctx, r.code("docs/tutorial.md", "2. Install the web server", "apt install"), r.hosts[:2]...)
	r.session(ctx, r.code("docs/two-hosts.md", "A witness", "vm1# vipd init"))
	r.awaitAllWell(ctx)
}

// moveFilesToDisk does steps 1 to 4. The hosts have no SELinux and no watchdog, so step 3 chooses the fence agent.
func (r *reader) moveFilesToDisk(ctx context.Context) {
	const (
		prepare = "1. Prepare the disk"
		apply   = "4. Apply it"
	)
	servers := r.hosts[:2]
	add := func(keys string) { r.enter(ctx, "cat >>/etc/vipd/vipd.yaml <<'END'\n"+keys+"END", servers...) }
	r.enter(ctx, r.code(storageGuide, prepare, "apt install"), servers...)
	r.enter(ctx, r.code(storageGuide, prepare, "mkfs"), servers[0])
	r.enter(ctx, r.code(storageGuide, prepare, "umount"), servers[0])
	r.session(ctx, r.code(storageGuide, prepare, "vipd service stop"))

	r.enter(ctx, "sed -i /^services:/d /etc/vipd/vipd.yaml", servers...)
	add(r.code(storageGuide, "2. List the disk before the service", "name: data"))
	r.enter(ctx, "! vipd check", servers...)

	// The lab's BMCs have other addresses, and do not answer the question for their cipher suites.
	// A witness has no target.
	ownBMCs := strings.NewReplacer(
		"    vm3: {ip: 10.0.9.3}\n", "",
		"10.0.9.", "10.11.12.10",
		"lanplus: 1", "lanplus: 1, cipher: 3",
	)
	r.enter(ctx, "echo password="+bmcPassword+" | install -m 600 /dev/stdin /etc/vipd/fence.key", servers...)
	add(ownBMCs.Replace(r.code(storageGuide, "Agents", "fence_ipmilan")))

	r.enter(ctx, r.code(storageGuide, apply, "vipd check"), r.hosts...)
	r.session(ctx, r.code(storageGuide, apply, "vipd reload"))
	r.session(ctx, r.code(storageGuide, apply, "vipd service start"))
	r.awaitAllWell(ctx)
	r.do(func() error { return r.doctor(ctx) })
}

// testDisk does step 5. The disk has the page of vm1, so vm2 can serve that page only from the disk.
func (r *reader) testDisk(ctx context.Context) {
	first := r.hosts[0]
	second := r.hosts[1]
	servesFromDisk := func(holder *lab.System) {
		r.do(func() error {
			return eventually(ctx, 2*time.Minute, func() error {
				if mounted := r.disk.Mounted(); !slices.Equal(mounted, []*lab.Host{holder.Host}) {
					return fmt.Errorf("the file system is mounted on %v, want %s", mounted, holder.Host)
				}
				return r.serves(ctx, first.Host)
			})
		})
	}
	switchOver := r.code(storageGuide, "5. Test it", "vipd transfer")
	// The block shows what mountpoint prints, and one of its two answers is a failure.
	r.session(ctx, strings.ReplaceAll(switchOver, "# mountpoint /var/www/html", "# mountpoint /var/www/html || true"))
	servesFromDisk(second)
	r.awaitAllWell(ctx)
	r.do(func() error {
		fenced, err := r.cuts()
		if fenced > 0 {
			return fmt.Errorf("the switchovers have fenced %d hosts", fenced)
		}
		return err
	})
	r.do(r.bmcs[second].Fail)
	servesFromDisk(first)
}

func (r *reader) awaitAllWell(ctx context.Context) {
	allWell := func() error { return r.everywhere(ctx, "vipd status | grep 'all is well'") }
	r.do(func() error { return eventually(ctx, 2*time.Minute, allWell) })
}
