package reload

import (
	"errors"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/diag"
)

func TestInvalidFileIsReported(t *testing.T) {
	running := &config.Config{File: "/etc/vipd/vipd.yaml"}
	if d := pendingChanges(running, func() (*config.Config, error) { return nil, errors.New("not YAML") }); d == nil || d.Code != diag.CodeConfigInvalid {
		t.Errorf("an invalid file: %v", d)
	}
	if d := pendingChanges(running, func() (*config.Config, error) { return running, nil }); d != nil {
		t.Errorf("an unchanged file: %v", d)
	}
}
