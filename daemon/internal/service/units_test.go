package service

import (
	"slices"
	"testing"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/daemon/internal/conftest"
	"github.com/vipd/vipd/health"
)

func TestUnitsOfOthersLackTheGroupsOwn(t *testing.T) {
	file := conftest.Serving("", "192.0.2.1/24", "a.service")
	file.Groups = []*config.Config{conftest.Serving("web", "192.0.2.2/24", "b.service")}
	if got := unitsOfOthers(file, "web"); !slices.Equal(got, file.Services) {
		t.Errorf("got %+v", got)
	}
}

func TestPassedChecksAreKnownAndHealthy(t *testing.T) {
	checks := []health.Result{{Name: "passed", Known: true, Healthy: true}, {Name: "failed", Known: true}, {Name: "assumed", Healthy: true}}
	if got := passedChecks(checks); !slices.Equal(got, []string{"passed"}) {
		t.Errorf("got %q", got)
	}
}
