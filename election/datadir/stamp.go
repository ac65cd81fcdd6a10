package datadir

import (
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// Stamp is the last moment at which a group is known to have had a holder. It only serves to measure downtime.
type Stamp struct {
	Time time.Time
	Term uint64 // of that holder; 0 if unknown
}

// Stamp implements [Disk].
func (d *dataDir) Stamp(term uint64) error {
	return os.WriteFile(filepath.Join(d.path, stampName), strconv.AppendUint(nil, term, 10), 0o600)
}

// Stamped implements [Disk].
func (d *dataDir) Stamped() Stamp {
	path := filepath.Join(d.path, stampName)
	info, err := os.Stat(path)
	if err != nil {
		return Stamp{} // there is none yet
	}
	// The file is not synced, so a power cut can leave it empty.
	text, _ := os.ReadFile(path)
	term, _ := strconv.ParseUint(string(text), 10, 64)
	return Stamp{Time: info.ModTime(), Term: term}
}
