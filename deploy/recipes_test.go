package deploy

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/test/testkit"
)

// `make verify STAGES=recipes` runs the recipes against the real programs.
func TestTheFilesOfTheRecipesAreValidAndDocumented(t *testing.T) {
	files, err := filepath.Glob("examples/*/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("no recipes: %v", err)
	}
	page := testkit.Read(t, "../docs/recipes.md")
	for _, file := range files {
		if !strings.Contains(page, "(../deploy/"+file+")") {
			t.Errorf("docs/recipes.md does not link to %s", file)
		}
		if filepath.Base(file) == "vipd.yaml" {
			if _, err := config.Vet(file, nil); err != nil {
				t.Error(err)
			}
		}
	}
}
