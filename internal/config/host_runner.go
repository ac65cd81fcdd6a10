package config

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/scriptrunner"
)

// RegisterScripts tells the script runner, if there is one, that the scripts of all groups are in use. The daemon
// calls it every few seconds, after [Config.VetScripts].
func (c *Config) RegisterScripts(ctx context.Context) {
	if c.dispatcher != nil {
		c.dispatcher.Register(ctx, specs(c.All()...))
	}
}

// ScriptDiagnostics returns what the daemon's sandbox has done to the scripts of this group since [Config.VetScripts].
func (c *Config) ScriptDiagnostics() []diag.Diagnostic {
	if c.dispatcher == nil {
		return nil
	}
	return c.dispatcher.Diagnostics(specs(c))
}

// ScriptSource returns the script runner's view of a configuration file, which has an absolute path.
func ScriptSource(file string) scriptrunner.Source {
	return scriptrunner.Source{
		File: file,
		Vet:  vetSpec,
		Load: func(readOnly func(string) bool) ([]scriptrunner.Spec, error) {
			if err := checkProtected(file, readOnly); err != nil {
				return nil, err
			}
			c, err := Load(file)
			if err != nil {
				return nil, hint.New(file+" has mistakes", "`"+Command("vipd check", file)+"` shows them")
			}
			for _, path := range c.paramsFiles() { // they reach an agent that runs as root
				if err := checkProtected(path, readOnly); err != nil {
					return nil, err
				}
			}
			c.route(nil)
			return specs(c.All()...), nil
		},
	}
}

// checkProtected rejects a file that a user other than root can change or replace, or the daemon, which is root too.
func checkProtected(file string, readOnly func(path string) bool) error {
	files := newChecker(0)
	files.file(value{}, file)
	if err := files.first(); err != nil {
		return err
	}
	steps, err := resolvePath(file)
	if err != nil {
		return err
	}
	for _, s := range steps[1:] { // the root may be writable, since a mount point in it cannot be replaced
		path := s.path
		if s.mode.Type() == fs.ModeSymlink {
			path = filepath.Dir(path)
		}
		if !readOnly(path) {
			top, _, _ := strings.Cut(s.path[1:], "/")
			return hint.New(fmt.Sprintf("the daemon could change %s", file),
				fmt.Sprintf("keep the file in /etc with the unit's ProtectSystem=full, add ReadOnlyPaths=/%s to the unit, or set `sandbox_scripts: true`", top))
		}
	}
	return nil
}
