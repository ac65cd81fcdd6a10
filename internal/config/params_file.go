package config

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/vipd/vipd/internal/agentspec"
	"github.com/vipd/vipd/internal/diag"
	"github.com/vipd/vipd/internal/fence"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/services/ocf"
)

// loadParamsFiles adds the content of each params_file to its OCF item. A failure is left for [Config.CheckHost], since
// most commands work without the secrets.
func (c *Config) loadParamsFiles() {
	for _, part := range c.All() {
		for _, res := range part.resources() {
			if at := part.places.resources[res]; at.path != "" {
				if err := addStoredParams(res, at.path); err != nil {
					at.unread = err.Error()
					at.remedy = hint.Of(err)
				}
				part.places.resources[res] = at
			}
		}
	}
}

func addStoredParams(res *ocf.Resource, path string) error {
	entries, err := agentspec.ReadFile(path)
	if err != nil {
		return err
	}
	params := maps.Clone(res.Params)
	stored := []string(nil)
	for _, e := range entries {
		_, taken := params[e.Name]
		switch {
		case !paramName.MatchString(e.Name) || strings.ContainsRune(e.Value, 0):
			return hint.New(fmt.Sprintf("line %d of %q is not a parameter", e.Line, path), "write NAME=VALUE, with letters, digits and '_' in the name")
		case taken:
			return hint.New(fmt.Sprintf("line %d of %q sets a parameter again", e.Line, path), "keep it either there or in params")
		case e.Doubt() != "":
			return diag.ParamInDoubt(path, e.Line, e.Doubt()).Err()
		}
		params[e.Name] = e.Unquoted()
		stored = append(stored, e.Name)
	}
	whole := *res
	whole.Params = params
	whole.Stored = stored
	for _, name := range stored {
		err = errors.Join(err, whole.ParamRefusal(name))
	}
	if err == nil {
		*res = whole
	}
	return err
}

// paramsFiles returns the files that the OCF items of all groups have got parameters from.
func (c *Config) paramsFiles() (paths []string) {
	for _, part := range c.All() {
		for _, res := range part.resources() {
			if len(res.Stored) > 0 {
				paths = append(paths, part.places.resources[res].path)
			}
		}
	}
	return paths
}

// checkParamsFiles rejects the files of the group's OCF items that are not private, or were not loaded.
func (c *Config) checkParamsFiles(files permissionChecker) {
	for _, res := range c.resources() {
		at := c.places.resources[res]
		if at.path != "" {
			files.bounded(at.file, at.path, func(own permissionChecker) { own.private(at.file, at.path) })
		}
		if at.unread != "" {
			files.refuse(at.file, at.remedy+"; then run `vipd reload`", "%v", at.unread)
		}
	}
}

// private rejects a file that others can read or replace, if it exists.
func (c permissionChecker) private(v value, path string) {
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
		c.checkSecretAccess(v, path, info.Sys().(*syscall.Stat_t))
		c.file(v, path)
	}
}

// inspectSecrets notes the group's secrets that all users can read, and those of a fence agent that may be misread.
func (c *Config) inspectSecrets() {
	var found []diag.Diagnostic
	inFile := slices.ContainsFunc(c.resources(), func(res *ocf.Resource) bool {
		own := ocf.Resource{Params: maps.Clone(res.Params)}
		maps.DeleteFunc(own.Params, func(name, value string) bool { return slices.Contains(res.Stored, name) || namesFile(value) })
		return len(own.Secrets()) > 0
	})
	var paths []string
	for _, s := range fenceSettingsOf(c) {
		paths = append(paths, s.File)
		inFile = inFile || slices.ContainsFunc(s.Params, func(p fence.Param) bool { return isPassword(p.Name) && !namesFile(p.Value) })
	}
	if info, err := os.Stat(c.File); err == nil && inFile && info.Mode()&0o004 != 0 {
		found = append(found, diag.SecretReadable(c.File))
	}
	for _, path := range slices.Compact(slices.Sorted(slices.Values(paths))) {
		entries, _ := agentspec.ReadFile(path) // checkFencing reports a failure
		for _, e := range entries {
			if e.Doubt() != "" {
				found = append(found, diag.ParamInDoubt(path, e.Line, e.Doubt()))
			}
		}
	}
	c.places.protection.found.update(func(f *findings) { f.secrets = found })
}

// isPassword excludes the key by which fence_mpath selects a host, and the method by which fence_ipmilan logs in.
func isPassword(name string) bool { return fence.IsCredential(name) && name != "key" && name != "auth" }

// namesFile reports whether the value of a parameter such as ssl_key or password_script is only a path.
func namesFile(value string) bool {
	return strings.HasPrefix(value, "/") && !strings.ContainsAny(value, " =")
}
