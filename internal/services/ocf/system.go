package ocf

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"

	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/scriptrunner"
	"github.com/vipd/vipd/internal/services/systemd"
)

// System is the real [Runner]. A daemon has the script runner run its agents, outside the sandbox.
type System struct {
	Group      string
	Dispatcher *scriptrunner.Dispatcher // nil outside a daemon
	// Vet rejects a program that must not run as root.
	Vet  func(command []string) (program.User, error)
	File string // for the records
}

// Spec returns the resource of a group as the script runner knows it.
func Spec(group string, r *Resource) scriptrunner.Spec {
	return scriptrunner.Spec{Group: group, Key: "services[" + r.Name + "]", Command: []string{r.Path()}, Agent: r.environment()}
}

// stateDirectory is where agents keep their state: HA_RSCTMP in ocf-directories.
const stateDirectory = "/run/resource-agents"

// Run implements [Runner].
func (s System) Run(ctx context.Context, r *Resource, c Call) (code int, output string, err error) {
	if c.Action == "meta-data" {
		if err := checkAgent(r); err != nil {
			return 0, "", err
		}
	} else if os.Mkdir(stateDirectory, 0o755) == nil { //nolint:gosec // the mode of the agents' own package
		_ = os.Chmod(stateDirectory, fs.ModeSticky|0o755) //nolint:gosec // the same mode; an agent that needs it reports a failure
	}
	out := program.Tail{Limit: 256 << 10} // enough for the metadata
	spec := Spec(s.Group, r)
	err = scriptrunner.Route{Spec: spec, Dispatcher: s.Dispatcher}.RunAgent(ctx, scriptrunner.Job{
		Command: program.Command{Argv: []string{r.Path(), c.Action}, Env: c.environment()},
		Vet:     func() (program.User, error) { return s.Vet(spec.Command) },
		Read:    out.Consume,
	})
	exit, ran := errors.AsType[exited](err)
	if !ran {
		return 0, out.End(), err
	}
	// The agent Filesystem looks only at its own mount table.
	if c.ReleasesDisk && exit.ExitCode() == codeNotRunning {
		source, _ := r.Mount()
		if err := (systemd.Bus{}).AwaitRelease(ctx, source); err != nil {
			return codeFailed, out.End() + "\n" + reasonPrefix + hint.Text(err), nil
		}
	}
	return exit.ExitCode(), out.End(), nil
}

type exited interface {
	error
	ExitCode() int
}

// checkAgent returns why the agent is of no use on this host, or nil.
func checkAgent(r *Resource) error {
	if _, err := os.Stat("/run/systemd/system"); err != nil { // as sd_booted(3)
		return hint.New("this host does not run systemd, which OCF agents need", "without systemd, start and stop the service with hooks.notify")
	}
	source, err := os.ReadFile(r.Path())
	if !errors.Is(err, fs.ErrNotExist) {
		return r.sourceRefusal(source) // the run reports other errors
	}
	paths, _ := filepath.Glob(Root + "/resource.d/*/*")
	for i, path := range paths {
		paths[i] = filepath.Base(filepath.Dir(path)) + ":" + filepath.Base(path)
	}
	remedy := "install the package resource-agents, or put the agent at " + r.Path()
	if near, ok := hint.Nearest(r.Agent(), paths); ok {
		remedy = "did you mean " + near + "?"
	}
	return hint.New("the agent "+r.Agent()+" is not installed", remedy)
}

// stored is the content of [System.File].
type stored struct {
	Boot    string   `json:"boot"`
	Records []Record `json:"records"`
}

func bootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // without it, the records of an earlier boot count too
	return string(id)
}

// Load implements [Runner].
func (s System) Load() []Record {
	var content stored
	if data, err := os.ReadFile(s.File); err != nil || json.Unmarshal(data, &content) != nil || content.Boot != bootID() {
		return nil // the probes find what is still configured
	}
	return content.Records
}

// Save implements [Runner].
func (s System) Save(records []Record) error {
	if len(records) == 0 {
		return os.RemoveAll(s.File)
	}
	data, err := json.Marshal(stored{bootID(), records})
	if err != nil {
		return err
	}
	return renameio.WriteFile(s.File, data, 0o600, renameio.WithTempDir(filepath.Dir(s.File)))
}
