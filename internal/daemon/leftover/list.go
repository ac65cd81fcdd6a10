// Package leftover stops the service of a daemon that has died and does not return.
//
// The gate blocks the VIPs of such a host, and another host starts the service. So a daemon in one of the shipped units
// keeps a [List] in /run/vipd of what its orderly stop would stop, and removes it after that stop. The unit's
// ExecStopPost= calls [Stop], which needs only that list, since the configuration file may be why the daemon is gone.
// It has the daemon's own privileges, and reaches the script runner as the daemon does.
package leftover

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"time"

	"github.com/google/renameio/v2"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/daemon/feature"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/services/ocf"
)

// shippedUnit matches the end of a line of /proc/self/cgroup.
var shippedUnit = regexp.MustCompile(`(?m)/(vipd(?:@[^/\n]+)?\.service)$`)

// Unit returns the shipped unit in which this process runs, or "".
func Unit() string {
	groups, _ := os.ReadFile("/proc/self/cgroup") // without it, there is no systemd
	if match := shippedUnit.FindSubmatch(groups); match != nil {
		return string(match[1])
	}
	return ""
}

// Path returns the file of the list for a unit, or "" for no unit.
func Path(unit string) string {
	if unit == "" {
		return ""
	}
	return "/run/vipd/" + unit + ".json"
}

// Service says how to stop the service of one group. Its JSON is stored.
type Service struct {
	File      string `json:"file"`
	Socket    string `json:"socket"`
	Sandboxed bool   `json:"sandboxed"`
	Umask     string `json:"umask,omitempty"`
	Hooks     Hooks  `json:"hooks"`
	Items     []Item `json:"items"` // in the order of their start
	// Lenient says that the group has neither fencing nor storage, so that a stop needs no proof.
	Lenient bool `json:"lenient"`
}

// Hooks is the part of [hooks.Config] that a stop needs.
type Hooks struct {
	Notify    []string            `json:"notify"`
	States    map[string][]string `json:"states"`
	User      string              `json:"user"`
	Detach    bool                `json:"detach"`
	Timeout   time.Duration       `json:"timeout"`
	Instance  string              `json:"instance"`
	Priority  int                 `json:"priority"`
	Addresses []string            `json:"addresses"`
	Interface string              `json:"interface"`
}

// Item is a unit or an OCF resource.
type Item struct {
	Name        string        `json:"name"`
	OCF         *ocf.Resource `json:"ocf,omitempty"`
	StopTimeout time.Duration `json:"stop_timeout"`
}

// ServiceOf returns the entry for a group that has these items.
func ServiceOf(c *config.Config, items []config.Service) *Service {
	h := c.Hooks
	s := &Service{File: c.File, Socket: c.Socket, Sandboxed: c.SandboxScripts, Umask: c.ScriptUmask, Hooks: Hooks{
		Notify: h.Notify, States: h.States, User: h.User.Name, Detach: h.Detach, Timeout: h.Timeout,
		Instance: h.Instance, Priority: h.Priority, Addresses: h.Addresses, Interface: h.Interface,
	}}
	s.Lenient = !feature.IsExclusive(c)
	for _, item := range items {
		s.Items = append(s.Items, Item{Name: item.Unit, OCF: item.OCF, StopTimeout: item.StopTimeout})
	}
	return s
}

// config is the reverse of [ServiceOf].
func (s *Service) config(group string) *config.Config {
	h := s.Hooks
	c := &config.Config{File: s.File, Group: group, Socket: s.Socket, SandboxScripts: s.Sandboxed, ScriptUmask: s.Umask, Hooks: hooks.Config{
		Notify: h.Notify, States: h.States, User: program.User{Name: h.User}, Detach: h.Detach, Timeout: h.Timeout,
		Instance: h.Instance, Priority: h.Priority, Addresses: h.Addresses, Interface: h.Interface,
	}}
	for _, item := range s.Items {
		c.Services = append(c.Services, config.Service{Unit: item.Name, OCF: item.OCF, StopTimeout: item.StopTimeout})
	}
	c.VetScripts()
	return c
}

// List has the services of all groups of a daemon. The zero value is ready for use, and its methods are safe for
// concurrent use.
type List struct {
	mu      sync.Mutex
	groups  map[string]*Service
	written []byte
}

// Set replaces the entry of a group, or removes it if s is nil, and stores the list in the file at path. The first
// call replaces the list of the previous daemon, which tells [Stop] that this one has taken over.
func (l *List) Set(path, group string, s *Service) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.groups == nil {
		l.groups = make(map[string]*Service)
	}
	l.groups[group] = s
	if s == nil {
		delete(l.groups, group)
	}
	data, err := json.Marshal(l.groups)
	if err != nil || bytes.Equal(data, l.written) {
		return err
	}
	if len(l.groups) == 0 {
		err = os.RemoveAll(path)
	} else if err = renameio.WriteFile(path, data, 0o600, renameio.WithTempDir(filepath.Dir(path))); err != nil { // it may have secrets
		_ = os.Remove(path) // an outdated list could stop what has to run
	}
	if err == nil {
		l.written = data
	}
	return err
}
