package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/vipd/vipd/internal/hostreport"
)

// disk runs the daemon's test of data_dir.
func disk(ctx context.Context, h *Host) (found []Finding, err error) {
	if _, err := os.Stat(h.cfg.DataDir); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("vipd has not created %s yet", h.cfg.DataDir)
	}
	for _, p := range h.dataDir.Run(ctx) {
		found = append(found, findingOf(p.Diagnostic, "a host that cannot write to data_dir does not take over, and may not vote"))
	}
	for _, d := range hostreport.SlowDisk(h.cfg.Node.Name, h.dataDir.Timer.WriteTime(), h.detect()) {
		found = append(found, findingOf(d, "an election waits for the disk"))
	}
	return found, nil
}
