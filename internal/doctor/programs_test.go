package doctor

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/hint"
)

func TestRemedyBesideKeepalivedIsTheCutover(t *testing.T) {
	cfg, err := config.Vet("-",
		strings.NewReader("node: {address: 10.11.12.4}\nvip: {interface: eth0, addresses: [10.11.12.20/24]}\n"))
	if err != nil {
		t.Fatal(err)
	}
	h := &Host{cfg: cfg, statusErr: hint.New("the daemon is not running", "`systemctl start vipd`"), files: fstest.MapFS{}, hasKeepalived: true}
	for _, c := range []check{{"daemon", daemonWarns}, {"other programs", otherPrograms}} {
		found, err := c.run(t.Context(), h)
		if err != nil || len(found) != 1 || !strings.HasPrefix(found[0].Remedy, "`vipd cutover") {
			t.Errorf("%s: %+v, %v", c.name, found, err)
		}
	}
}
