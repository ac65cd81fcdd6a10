// Package cutover has what the command `vipd cutover` knows about keepalived, and what it shares with the daemon.
// Package setup makes the decisions.
//
// On keepalived's master, vipd first runs in a trial: it forms its cluster, runs its checks and becomes the holder, but
// runs no notify hook and leaves the kernel alone. When the trial ends, it takes the VIPs over as they are.
package cutover

import (
	"errors"
	"os"
	"path/filepath"
)

// Trial is the path of a file that exists during the trial. It is beside the control socket, so a reboot removes it.
type Trial string

// TrialOf returns that of the daemon with a control socket.
func TrialOf(socket string) Trial { return Trial(socket + ".trial") }

// IsOn reports whether the trial lasts.
func (t Trial) IsOn() bool {
	_, err := os.Lstat(string(t))
	return err == nil
}

// Begin must precede the daemon's start.
func (t Trial) Begin() error {
	if err := os.MkdirAll(filepath.Dir(string(t)), 0o755); err != nil { //nolint:gosec // as systemd makes it
		return err
	}
	return os.WriteFile(string(t), nil, 0o600)
}

// End lets the daemon take over.
func (t Trial) End() error { return os.RemoveAll(string(t)) }

// ErrForeignVIP is in the error of a check of this host if nothing is wrong but that another program has bound a VIP.
var ErrForeignVIP = errors.New("this host has the address already, and not from vipd")
