package preflight

import (
	"errors"

	"github.com/vipd/vipd/internal/hint"
)

// ErrNoMachineID warns that clones of this machine cannot be detected, because
// it has no machine ID, as in some containers.
var ErrNoMachineID = hint.Add(
	errors.New("clones of this host can't be detected: /etc/machine-id and the hardware's UUID are both empty,"+
		" so a clone of its disk is not refused and may vote twice"),
	"systemd-machine-id-setup gives it an id; never run a copy of its data directory",
)
