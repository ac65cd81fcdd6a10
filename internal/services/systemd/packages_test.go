package systemd

import (
	"os"
	"strconv"
	"testing"
)

func TestInstallingExcludesAFrontEndThatWaits(t *testing.T) {
	apt := strconv.Itoa(os.Getpid())
	for name, test := range map[string]struct {
		frontEnd, database string
		want               bool
	}{
		"nothing":               {"", "", false},
		"apt asks":              {apt, apt, false},
		"dpkg under apt":        {apt, "1", true},
		"between calls of dpkg": {apt, "", true},
	} {
		if got := isInstalling(test.frontEnd, test.database); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
