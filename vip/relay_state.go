package vip

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"

	"go.uber.org/zap"
)

// savedRelayState is the relay state saved for the next run. Without CAP_SYS_ADMIN,
// a daemon cannot read an earlier run's BPF maps.
type savedRelayState struct {
	Members []netip.Addr `json:"members"`
	Key     uint32       `json:"key"`
}

// saveState saves the members and the key for the next run.
func (r *Relay) saveState(members []netip.Addr, key uint32) {
	if r.settings.Memory == "" {
		return
	}
	text, err := json.Marshal(savedRelayState{members, key})
	if err == nil {
		err = os.WriteFile(r.settings.Memory, text, 0o600)
	}
	if err != nil {
		r.log.Warn("cannot save the relay's state; relaying will begin slightly later after the next start", zap.Error(err))
	}
}

// loadState restores the last run's state and asks who holds. Stale or missing
// state only costs time, since SetMembers soon corrects it.
func (r *Relay) loadState() {
	var last savedRelayState
	text, err := os.ReadFile(r.settings.Memory)
	if err != nil || json.Unmarshal(text, &last) != nil || last.Key == 0 {
		return
	}
	if err := r.noteMembers(last.Members, last.Key); err != nil {
		r.log.Warn("cannot restore the relay's members from the last run", zap.Error(err))
	}
}

// forget deletes the saved state.
func (c *RelayConfig) forget() error {
	if c == nil || c.Memory == "" {
		return nil
	}
	if err := os.Remove(c.Memory); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("forget the members: %w", err)
	}
	return nil
}
