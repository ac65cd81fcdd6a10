package lab

import (
	"context"
	_ "embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

//go:embed boot
var bootScript string

// System is a whole Linux system on a host, with systemd as process 1.
type System struct {
	Host *Host
	disk string  // below are the files that differ from the common file system
	boot *Daemon // bash, then unshare: the parent of process 1
}

// SystemConfig is what a host boots.
type SystemConfig struct {
	Root  string            // the directory with the file system. The host can't change it
	Unit  string            // starts nothing but this unit, in the network that is there; "" starts what the system starts by itself
	Files map[string]string // path without the first slash → content. Programs are made executable
}

// Boot starts a system on the host, and does not wait for it. A reboot of the host boots the system
// again. What the system writes is kept in memory until the end of the lab.
func (h *Host) Boot(cfg SystemConfig) (*System, error) {
	s := &System{Host: h, disk: filepath.Join(h.Dir, "disk")}
	if err := s.format(cfg.Files); err != nil {
		return nil, fmt.Errorf("make the disk of %s: %w", h.Name, err)
	}
	var err error
	s.boot, err = h.StartService(Service{
		Name:  "boot",
		Start: []string{"bash", "-c", bootScript, "boot", h.ns.name, s.disk, cfg.Root, cfg.Unit},
	})
	return s, err
}

// format makes the disk, with the files.
func (s *System) format(files map[string]string) error {
	if err := os.Mkdir(s.disk, 0o755); err != nil {
		return err
	}
	if err := unix.Mount("vipdlab", s.disk, "tmpfs", 0, "mode=755"); err != nil {
		return err
	}
	for name, content := range files {
		if err := s.write(name, content); err != nil {
			return err
		}
	}
	return nil
}

// write makes a file on the disk. The system must not run.
func (s *System) write(name, content string) error {
	file := s.changed(name)
	mode := fs.FileMode(0o644)
	if strings.HasPrefix(content, "#!") || strings.HasPrefix(content, "\x7fELF") {
		mode = 0o755
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, []byte(content), mode)
}

// changed returns where this machine has a file that the system has written.
func (s *System) changed(name string) string { return filepath.Join(s.disk, "upper", name) }

// Read returns the content of a file that the system has written, or "" if there is none.
func (s *System) Read(name string) string {
	text, err := os.ReadFile(s.changed(name))
	if err != nil {
		return "" // not yet
	}
	return string(text)
}

// Running reports whether the system runs. It ends when somebody shuts it down.
func (s *System) Running() bool { return s.boot.PID() != 0 }

// Log returns what the system has written to its console.
func (s *System) Log() string { return s.boot.Log() }

// Type runs a line of the shell as root types it on the host. An exit status other than 0 is not an
// error but part of the Result.
func (s *System) Type(ctx context.Context, line string) (Result, error) {
	pid, err := s.first()
	if err != nil {
		return Result{}, err
	}
	r, err := s.Host.Exec(ctx, "nsenter", "--target", strconv.Itoa(pid), "--all",
		"env", "-i", "HOME=/root", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive",
		"bash", "--login", "-c", "cd; "+line)
	return r, err
}

// CopyIn copies a directory of this machine to the same absolute path on the running system.
func (s *System) CopyIn(dir string) error {
	pid, err := s.first()
	if err != nil {
		return err
	}
	to := fmt.Sprintf("/proc/%d/root%s", pid, dir)
	if err := os.MkdirAll(to, 0o755); err != nil {
		return err
	}
	return run("cp", "--archive", "--no-target-directory", dir, to)
}

// first returns process 1 of the system, by its id on this machine. It fails until systemd listens for commands.
func (s *System) first() (int, error) {
	pid := s.boot.PID()
	children, err := os.ReadFile(fmt.Sprintf("/proc/%[1]d/task/%[1]d/children", pid))
	if err != nil || len(children) == 0 {
		return 0, fmt.Errorf("%s is off", s.Host.Name)
	}
	first := strings.Fields(string(children))[0]
	if name, _ := os.ReadFile("/proc/" + first + "/comm"); string(name) != "systemd\n" {
		return 0, fmt.Errorf("%s makes its file system", s.Host.Name) // a shell would still see that of this machine
	}
	if _, err := os.Stat("/proc/" + first + "/root/run/systemd/private"); err != nil {
		return 0, fmt.Errorf("%s starts systemd: %w", s.Host.Name, err)
	}
	return strconv.Atoi(first)
}
