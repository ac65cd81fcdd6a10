package daemon

import (
	"slices"
	"testing"

	"github.com/vipd/vipd/config"
)

func TestUnitsOfOthersLackTheGroupsOwn(t *testing.T) {
	file := serving("", "192.0.2.1/24", "a.service")
	file.Groups = []*config.Config{serving("web", "192.0.2.2/24", "b.service")}
	if got := unitsOfOthers(file, "web"); !slices.Equal(got, file.Services) {
		t.Errorf("got %+v", got)
	}
}
