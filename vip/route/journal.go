package route

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/renameio/v2"
)

// The journal of an instance lists what it may have in the kernel, one entry a line, so that a later
// process can remove that whatever the configuration says by then. It lies beside the instance's socket,
// usually in /run, which a reboot empties together with the routing tables.
const journalSuffix = ".routes"

func writeJournal(instance string, entries []entry) error {
	var text strings.Builder
	for _, e := range entries {
		text.WriteString(name(e) + "\n")
	}
	file := instance + journalSuffix
	return renameio.WriteFile(file, []byte(text.String()), 0o600, renameio.WithTempDir(filepath.Dir(file)))
}

// readJournal skips the lines that it cannot parse, which a later version may have written.
func readJournal(instance string) (entries []entry, err error) {
	text, err := os.ReadFile(instance + journalSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range strings.Lines(string(text)) {
		noun, rest, _ := strings.Cut(line, " ")
		if r, err := ParseRoute(rest); noun == r.noun() && err == nil {
			entries = append(entries, r)
		}
		if r, err := ParseRule(rest); noun == r.noun() && err == nil {
			entries = append(entries, r)
		}
	}
	return entries, err
}

// Journaled lists the instances with a socket in dir that may have routes or rules in the kernel.
func Journaled(dir string) (instances []string) {
	files, _ := os.ReadDir(dir) // no directory, no journal
	for _, file := range files {
		if socket, ok := strings.CutSuffix(file.Name(), journalSuffix); ok {
			instances = append(instances, filepath.Join(dir, socket))
		}
	}
	return instances
}

// Clear removes the routes and rules in the journal of an instance, and those of configured, in case the
// journal was lost. The instance is the path of a control socket, which the caller has claimed.
func Clear(instance string, configured Set) error {
	entries, err := readJournal(instance)
	entries = append(entries, missingFrom(entries, configured.entries())...)
	if len(entries) == 0 {
		return err
	}
	if err := errors.Join(err, remove(entries)); err != nil {
		return err
	}
	if err := os.Remove(instance + journalSuffix); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// remove deletes entries from the kernel, the last one first.
func remove(entries []entry) (failures error) {
	if len(entries) == 0 {
		return nil
	}
	k, err := openKernel()
	if err != nil {
		return err
	}
	defer k.Close()
	for _, e := range slices.Backward(entries) {
		if err := e.remove(k); err != nil && failures == nil {
			failures = fmt.Errorf("remove the %s: %w", name(e), err)
		}
	}
	return failures
}

// missingFrom returns the wanted entries that list lacks.
func missingFrom(list, wanted []entry) []entry {
	has := make(map[string]bool, len(list))
	for _, e := range list {
		has[name(e)] = true
	}
	return slices.DeleteFunc(slices.Clone(wanted), func(e entry) bool { return has[name(e)] })
}
