package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/hint"
)

// disk tests a synced write to data_dir, and measures how long it takes.
func disk(_ context.Context, h *Host) ([]Finding, error) {
	took, err := syncedWrite(filepath.Join(h.cfg.DataDir, "doctor.tmp"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("vipd has not created %s yet", h.cfg.DataDir)
	}
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return []Finding{{
			What: "the disk of " + h.cfg.DataDir + " is full", Why: "once its reserve is used up, this host neither votes nor takes over",
			Remedy: fmt.Sprintf("free some space: `df -h %[1]s` and `df -i %[1]s` show what has run out", hint.Quote(h.cfg.DataDir)),
		}}, nil
	}
	if err != nil {
		return []Finding{{ //nolint:nilerr // the error is the finding
			What: "a test write fails: " + err.Error(), Why: "a host that cannot write to data_dir neither votes nor takes over",
			Remedy: fmt.Sprintf("`findmnt -T %s` shows whether it is read-only, and `dmesg` shows errors of the disk", hint.Quote(h.cfg.DataDir)),
		}}, nil
	}
	// An election waits for four writes of two flushes each.
	const flushes = 8
	if flushes*took <= h.detect() {
		return nil, nil
	}
	return []Finding{{
		What: fmt.Sprintf("a synced write to %s takes %s", h.cfg.DataDir, display.Span(took)),
		Why: fmt.Sprintf("a failover waits for %d of them, and so takes about %s instead of %s",
			flushes, display.Span(h.detect()+flushes*took), config.FormatDuration(h.detect())),
		Remedy: "put data_dir on a faster disk: `iostat -x 1` shows which disk is busy",
	}}, nil
}

// changeDetect is the alternative remedy if the network cannot be improved.
const changeDetect = "or raise detect with `vipd detect DURATION`"

// syncedWrite returns the median time of some writes to a new file, which it removes.
func syncedWrite(name string) (time.Duration, error) {
	file, err := os.OpenFile(name, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return 0, err
	}
	defer os.Remove(name)
	defer file.Close()
	times := make([]time.Duration, 9)
	for i := range times {
		began := time.Now()
		if _, err := file.Write(make([]byte, os.Getpagesize())); err != nil {
			return 0, err
		}
		if err := file.Sync(); err != nil {
			return 0, err
		}
		times[i] = time.Since(began)
	}
	slices.Sort(times)
	return times[len(times)/2], nil
}
