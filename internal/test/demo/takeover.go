package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/vipd/vipd/internal/test/lab"
)

// startKeepalived starts keepalived with its defaults, and a notify script for Apache.
func (s *stage) startKeepalived(h *lab.Host) (*lab.Daemon, error) {
	notify, err := h.InstallApache()
	if err != nil {
		return nil, err
	}
	priority := 99
	if h == s.Hosts[0] {
		priority = 101
	}
	return h.StartKeepalived(lab.KeepalivedConfig{Priority: priority, Notify: notify})
}

// takeOver moves the address from keepalived to vipd, in the steps of docs/keepalived.md. It reports
// whether the address moved, and two hosts never answered at once.
func (s *stage) takeOver(ctx context.Context) (safe bool, err error) {
	vm1, vm2, vm3 := s.Hosts[0], s.Hosts[1], s.Hosts[2]
	files, err := s.imports(ctx)
	if err != nil {
		return false, err
	}
	s.holder = always(vm1)
	if _, err := s.whole(ctx); err != nil {
		return false, err
	}
	from := s.Prober.Now() // keepalived may have had two masters while it started
	s.out.heading("2. vipd in place of keepalived where the address is not")
	if err := s.replace(files, vm2, vm3); err != nil {
		return false, err
	}
	var join []string
	moved, err := s.perform(ctx, 3, act{
		title: "the address moves", story: "keepalived ends on %s, and vipd begins on vm2", shown: 3 * time.Second,
		trouble: func(ctx context.Context, s *stage, h *lab.Host) error {
			s.holder = always(vm2)
			s.out.typed("%s# systemctl disable --now keepalived", h)
			if err := s.Daemons[h].Stop(); err != nil {
				return err
			}
			join, err = s.founds(ctx, vm2)
			return err
		},
	})
	if err != nil {
		return false, err
	}
	if err := s.joinAll(ctx, files, join); err != nil {
		return false, err
	}
	return s.conclude(from, []outcome{moved}), nil
}

// replace ends keepalived on hosts, and starts vipd there. files has the configurations by the name of
// the host.
func (s *stage) replace(files map[string]string, hosts ...*lab.Host) (err error) {
	for _, h := range hosts {
		s.out.typed("%s# systemctl disable --now keepalived; systemctl enable --now vipd", h)
		if err := s.Daemons[h].Stop(); err != nil {
			return err
		}
		if s.Daemons[h], err = h.StartImported(s.vipd, files[h.Name]); err != nil {
			return err
		}
	}
	return nil
}

// joinAll lets the first and the third host join the cluster that the second has founded.
func (s *stage) joinAll(ctx context.Context, files map[string]string, join []string) error {
	s.out.heading("4. the others join")
	if err := s.replace(files, s.Hosts[0]); err != nil {
		return err
	}
	for _, h := range []*lab.Host{s.Hosts[0], s.Hosts[2]} {
		if _, err := s.types(ctx, h, join...); err != nil {
			return err
		}
	}
	s.holder = s.Agreed
	_, err := s.whole(ctx)
	return err
}

// always is for the time in which vipd does not know who has the address.
func always(h *lab.Host) func(context.Context) (*lab.Host, error) {
	return func(context.Context) (*lab.Host, error) { return h, nil }
}

// imports turns the configurations of keepalived into those of vipd, which it returns by the name of
// the host. It shows what became of each line, unless the line was just taken over.
func (s *stage) imports(ctx context.Context) (files map[string]string, err error) {
	s.out.heading("1. vipd import")
	first := s.Hosts[0]
	command := []string{s.vipd, "import", "--to", "new"}
	for _, h := range s.Hosts {
		conf, err := os.ReadFile(filepath.Join(h.Dir, "keepalived.conf"))
		if err != nil {
			return nil, err
		}
		if _, err := first.WriteFile(h.Name+".conf", string(conf), 0o644); err != nil {
			return nil, err
		}
		command = append(command, h.Name+".conf")
	}
	s.out.typed("%s# vipd %s", first, strings.Join(command[1:], " "))
	r, err := first.Exec(ctx, command...)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(r.Stderr) {
		if !strings.Contains(line, "taken over") {
			s.out.line("%s", strings.TrimRight(line, "\n"))
		}
	}
	files = map[string]string{}
	for _, h := range s.Hosts {
		text, err := os.ReadFile(filepath.Join(first.Dir, "new", h.Name, "vipd.yaml"))
		if err != nil {
			return nil, err // the command has said why
		}
		files[h.Name] = string(text)
	}
	return files, nil
}
