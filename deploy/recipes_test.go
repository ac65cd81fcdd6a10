package deploy

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/test/testkit"
)

// `make recipes` runs the recipes against the real programs.
func TestTheFilesOfTheRecipesAreValidDocumentedAndPackaged(t *testing.T) {
	files, err := filepath.Glob("examples/*/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("no recipes: %v", err)
	}
	page, packaged := testkit.Read(t, "../docs/recipes.md"), testkit.Read(t, "nfpm.yaml")
	for _, file := range files {
		if !strings.Contains(page, "(../deploy/"+file+")") {
			t.Errorf("docs/recipes.md does not link to %s", file)
		}
		dir := filepath.Dir(file)
		if !strings.Contains(packaged, "src: deploy/"+dir+"/*,") {
			t.Errorf("nfpm.yaml lacks %s", dir)
		}
		if !strings.Contains(packaged, "/examples/"+filepath.Base(dir)+", type: dir") {
			t.Errorf("nfpm.yaml does not own the directory of %s, so rpm would leave it behind", dir)
		}
		if filepath.Base(file) == "vipd.yaml" {
			if _, err := config.Vet(file, nil); err != nil {
				t.Error(err)
			}
		}
	}
}
