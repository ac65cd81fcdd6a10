package services

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/services/ocf"
)

// A process of another release compares these lines in `vipd restart`.
func TestIdentityIsThatOfTheReleases(t *testing.T) {
	data := &ocf.Resource{Name: "data", Provider: "heartbeat", Type: "Dummy", Params: map[string]string{"state": "/a"}}
	for s, want := range map[Service]string{
		Default("a.service"): "unit a.service",
		Of(data):             "unit data; ocf 569af59672ea80bf67c1cd167cd74d89ec16921507573e109f7a3d0bc9e5d156",
	} {
		if got := strings.Join(s.Identity(), "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
