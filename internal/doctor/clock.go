package doctor

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

func clockStatus() (int32, error) {
	var now unix.Timex
	if _, err := unix.Adjtimex(&now); err != nil {
		return 0, fmt.Errorf("ask the kernel for its clock: %w", err)
	}
	return now.Status, nil
}

// clock asks the kernel whether the clock is synchronized (adjtimex(2)).
func clock(_ context.Context, h *Host) ([]Finding, error) {
	status, err := h.clock()
	switch {
	case err != nil || status&unix.STA_UNSYNC == 0:
		return nil, err
	case h.runs("chronyd"): // it tells the kernel only with the directive rtcsync (chrony.conf(5))
		return nil, errors.New("chrony does not tell the kernel whether the clock is synchronized: `chronyc tracking` shows it")
	}
	return []Finding{{
		What:   "the clock of this host is not synchronized",
		Why:    "the logs of the hosts can't be compared, and a host whose clock is a day off can't join the cluster (leases do not depend on the time of day)",
		Remedy: "install chrony or systemd-timesyncd, and run `timedatectl set-ntp true`; `timedatectl` shows the result",
	}}, nil
}
