package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/test/lab"
)

// system is vipd or keepalived.
type system interface {
	// cpuWeight returns the CPUWeight of the system's unit.
	cpuWeight() int
	// start starts a daemon on each machine, and waits until the hosts are ready for a failover.
	start(ctx context.Context, s *site) error
	// perform begins what the operator does, or the system's equivalent: an everyday command that moves nothing, a
	// switchover or a planned move. It returns a refusal as text.
	perform(ctx context.Context, s *site, e event) (said string, err error)
	// makeSnapshotDue gives so many commands that the system, if it has a log, compacts it at its next start.
	makeSnapshotDue(ctx context.Context, holder *machine) error
	// prepare undoes what is left of the last planned move, and waits until the hosts are ready for the next.
	prepare(ctx context.Context, s *site, next event) error
}

// systems are the two that the table compares.
type systems struct {
	vipd, keepalived system
	// image has both programs, and keepalived's libraries, in the directory programs. Each host runs its own copy,
	// because the kernel cannot evict code for one host alone if the hosts share it.
	image lab.DriveImage
}

const (
	programs  = "programs"
	driveSize = 256 // mebibytes
)

func newSystems(binary string) (s systems, err error) {
	control, err := exec.LookPath("keepalived")
	if err != nil {
		return s, hint.Add(err, "apt-get install keepalived")
	}
	linked, err := exec.Command("ldd", control).Output()
	if err != nil {
		return s, fmt.Errorf("list the libraries of keepalived: %w", err)
	}
	files := map[string]string{"vipd": binary, "keepalived": control}
	for _, library := range regexp.MustCompile(`(\S+) => (/\S+)`).FindAllStringSubmatch(string(linked), -1) {
		files[library[1]] = library[2]
	}
	root, err := os.MkdirTemp("", "vipd-drive-")
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(root)) }()
	for name, from := range files {
		if out, err := exec.Command("install", "-D", from, filepath.Join(root, programs, name)).CombinedOutput(); err != nil {
			return s, fmt.Errorf("copy %s: %w: %s", from, err, out)
		}
	}
	image, err := lab.NewDriveImage(root, driveSize)
	return systems{vipd: vipd{binary}, keepalived: keepalived{}, image: image}, err
}
