// Package restart replaces the daemon's process with the installed binary, and passes a record and open files on to
// it. Both travel as descriptors across execve(2), so they outlive neither the process nor the boot, and no other
// process can use them (Rule "restart").
//
// The process ID stays the same, so systemd sees no restart, and the service and the VIPs are not touched. Since execve
// cannot be undone, the running daemon first asks the new binary for its [Plan].
package restart

import (
	"net/netip"
	"time"
)

// Format numbers the form of the record. Fields may be added within a format if their zero value is safe.
const Format = 1

// Plan says how a binary would run with a configuration file. The running daemon compares it with its own, and the two
// may be of different releases.
type Plan struct {
	Version string `json:"version"`
	Formats []int  `json:"formats"`           // of the records that it can read
	Refusal string `json:"refusal,omitempty"` // why it would not start; the other fields may then be missing
	// Reservations says that it reads the term and the vote that a record has for a reserved election.
	Reservations bool `json:"reservations,omitempty"`

	// Address, DataDir and Socket are the settings that identify the member, and that a restart must not change.
	// The running daemon may also compare Detect.
	Address netip.AddrPort `json:"address"`
	DataDir string         `json:"data_dir"`
	Socket  string         `json:"socket"`
	Detect  time.Duration  `json:"detect"`

	Layouts    map[string]string `json:"layouts"`               // by group: its VIPs, routes, rules and units
	GateErrors map[string]string `json:"gate_errors,omitempty"` // by group: why the kernel rejects its gate
}
