package scriptrunner

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/google/renameio/v2"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
)

// Source is the runner's own view of the configuration file.
type Source struct {
	File string
	// Load returns the scripts in the file. It refuses a file that others than root can change, and one that
	// is not read-only for the daemon.
	Load func(readOnly func(path string) bool) ([]Spec, error)
	// Vet validates a script's files, and returns the account to run it as.
	Vet func(Spec) (program.User, error)
}

// catalog holds the scripts that a daemon may run: those that the runner has found in the file since that daemon
// started. The daemon needs more than the file's present content, which may not be applied yet, or be broken.
type catalog struct {
	source Source
	store  string // a file that carries the scripts over a restart of the runner; the daemon cannot write it

	mu      sync.Mutex
	Daemon  peer            `json:"daemon"`
	Scripts map[string]Spec `json:"scripts"` // by [Spec.id]
}

func openCatalog(source Source, store string) *catalog {
	c := &catalog{source: source, store: store}
	if data, err := os.ReadFile(store); err != nil || json.Unmarshal(data, c) != nil {
		c.Daemon = 0 // the next request reads the configuration file
	}
	return c
}

// find returns the scripts with these IDs. It reads the configuration file if one is new.
func (c *catalog) find(daemon peer, ids []string) ([]Spec, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Daemon != daemon {
		c.Daemon = daemon
		c.Scripts = retired(c.Scripts)
	}
	if slices.ContainsFunc(ids, func(id string) bool {
		_, known := c.Scripts[id]
		return !known
	}) {
		if err := c.load(); err != nil {
			return nil, err
		}
	} else if slices.ContainsFunc(ids, func(id string) bool { return c.Scripts[id].Retired }) {
		_ = c.load() // the file may still have it; a broken file must not prevent its stop
	}
	specs := make([]Spec, len(ids))
	for i, id := range ids {
		var known bool
		specs[i], known = c.Scripts[id]
		if !known {
			return nil, hint.New(c.source.File+" does not name a script that the daemon uses", "`vipd reload` applies the file")
		}
	}
	return specs, nil
}

func (c *catalog) load() error {
	specs, err := c.source.Load(c.Daemon.readOnly)
	if err != nil {
		return err
	}
	for _, s := range specs {
		if !s.Sandboxed {
			c.Scripts[s.id()] = s
		}
	}
	data, err := json.Marshal(c)
	if err != nil {
		return fmt.Errorf("encode the scripts: %w", err)
	}
	_ = renameio.WriteFile(c.store, data, 0o600, renameio.WithTempDir(filepath.Dir(c.store))) // a full /run must not stop the scripts
	return nil
}
