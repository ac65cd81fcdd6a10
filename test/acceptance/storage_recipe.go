package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/vipd/vipd/test/lab"
	"github.com/vipd/vipd/test/manual"
)

// This file types the steps of "PostgreSQL on a shared disk", and of the sections that the recipe refers to.
const recipesPage = "docs/recipes.md"

func openSection(file, heading string) (*manual.Section, error) {
	page, err := manual.Open(file)
	if err != nil {
		return nil, err
	}
	return page.Section(heading)
}

// reader follows a page on the hosts. After its first failure it does nothing, so err needs only one check.
type reader struct {
	*storage
	err error
}

func (r *reader) do(step func() error) {
	if r.err == nil {
		r.err = step()
	}
}

// code returns the block or span of a section that contains the text.
func (r *reader) code(file, heading, text string) (code string) {
	r.do(func() error {
		section, err := openSection(file, heading)
		if err == nil {
			code, err = section.Code(text)
		}
		return err
	})
	return code
}

// step is code for the recipe's own section, of which the test must leave nothing out.
func (r *reader) step(text string) (code string) {
	r.do(func() (err error) {
		code, err = r.recipe.Code(text)
		return err
	})
	return code
}

// enter types lines on each of the hosts, and returns what they print on the last.
func (r *reader) enter(ctx context.Context, lines string, hosts ...*lab.System) (printed string) {
	for _, host := range hosts {
		r.do(func() (err error) {
			printed, err = run(ctx, host, "set -e\n"+lines)
			return err
		})
	}
	return printed
}

// session types a block with prompts.
func (r *reader) session(ctx context.Context, block string) {
	r.do(func() error {
		return manual.Follow(block, func(host, line string) (string, error) {
			if r.Host(host) == nil {
				return "", nil // a pair has no vm3
			}
			return r.typeOn(ctx, host, line)
		})
	})
}

// installVipd waits until the hosts have booted, and installs the package as the tutorial says.
func (r *reader) installVipd(ctx context.Context) {
	r.do(func() error {
		return eventually(ctx, time.Minute, func() error { return r.everywhere(ctx, "systemctl is-system-running") })
	})
	r.do(func() error { return r.onEach(ctx, r.tutorial, "1. Install", 2) })
}

// recipeCommands returns the commands in a paragraph of the comments in the recipe's file.
func recipeCommands(file, paragraph string) (commands string) {
	_, text, _ := strings.Cut(file, "\n# "+paragraph)
	for _, line := range strings.Split(text, "\n")[1:] {
		command, ok := strings.CutPrefix(line, "#   ")
		if !ok {
			break
		}
		commands += command + "\n"
	}
	return commands
}

// install does steps 1 to 4 of the recipe.
func (s *storage) install(ctx context.Context) error {
	r := &reader{storage: s}
	first := s.hosts[0]
	r.installVipd(ctx)
	r.enter(ctx, r.step("shared-disk/vipd.yaml"), s.hosts...)
	file := r.enter(ctx, "cat /etc/vipd/vipd.yaml", first)
	r.enter(ctx, recipeCommands(file, "On each host"), s.hosts...)
	admit := fmt.Sprintf("echo 'host all postgres %s/32 trust' >>%s", s.Client.Address, r.step("pg_hba.conf"))
	r.enter(ctx, admit, s.hosts...)
	r.enter(ctx, recipeCommands(file, "On one host"), first)

	const form = "Form the cluster"
	initAndJoin := r.code(recipesPage, form, "vm1# vipd init")
	initPair := r.step("vipd init")
	if len(s.hosts) == 2 {
		r.enter(ctx, "sed -i /vm3:/d /etc/vipd/vipd.yaml", s.hosts...)
		initAndJoin = strings.Replace(initAndJoin, "vipd init", initPair, 1)
	}
	r.enter(ctx, r.code(recipesPage, form, "vipd check"), s.hosts...)
	r.session(ctx, initAndJoin)
	r.do(func() error {
		return eventually(ctx, time.Minute, func() error {
			_, err := ask(s.Client, "CREATE TABLE IF NOT EXISTS numbers (n integer PRIMARY KEY)")
			return err
		})
	})
	r.do(func() error {
		_, err := s.settle(ctx)
		return err
	})
	r.session(ctx, r.code(recipesPage, form, "vm1# vipd status"))
	return r.err
}

// testFailover does step 5 of the recipe: a switchover, a suspended daemon on each holder, and a power cut.
func (s *storage) testFailover(ctx context.Context) error {
	const test = "Test the failover"
	r := &reader{storage: s}
	request := r.step("pg_isready")
	survives := func(fault func() error) {
		r.do(fault)
		r.do(func() error {
			_, err := s.Client.Run(ctx, "sh", "-c", request)
			return err
		})
	}
	transfer := r.code(recipesPage, test, "vipd transfer")
	survives(func() error { return s.moves(ctx, 0, types(ctx, transfer)) })
	for _, host := range s.hosts {
		r.do(func() error { return s.giveTo(ctx, host) })
		survives(func() error { return s.freezeDaemon(ctx, 1) })
	}
	old := strings.TrimSpace(r.enter(ctx, r.code(recipesPage, test, "vipd leader"), s.hosts[0]))
	survives(func() error { return s.cutPower(ctx) })
	var next *lab.System
	r.do(func() (err error) {
		next, err = s.settle(ctx)
		return err
	})
	r.enter(ctx, r.code(recipesPage, test, "vipd explain")+" | grep "+old, next)
	r.do(s.recipe.AllTyped)
	return r.err
}

// freezeDaemon leaves PostgreSQL running with the file system, and nobody to stop it. That many hosts must be fenced.
func (s *storage) freezeDaemon(ctx context.Context, fenced int) error {
	freeze, err := s.recipe.Code("--signal=STOP")
	if err != nil {
		return err
	}
	return s.moves(ctx, fenced, types(ctx, freeze))
}
