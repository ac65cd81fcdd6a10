package doctor

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
)

func TestUnknownPortSendsOnlyAStandbyToTheHolder(t *testing.T) {
	h := &Host{cfg: new(config.Config), files: fstest.MapFS{}, listeners: noListeners}
	for _, holds := range []bool{false, true} {
		_, doubt := filter{}.judge(h.service(h.cfg, control.VIP{Answering: holds})[0])
		if !strings.Contains(doubt, "drill.probe") || strings.Contains(doubt, "on the holder") == holds {
			t.Errorf("holds: %t: %q", holds, doubt)
		}
	}
}
