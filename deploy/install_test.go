package deploy

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
	"github.com/vipd/vipd/test/tier"
)

const repository = "https://github.com/vipd/vipd/blob/main/"

// TestInstalledTree examines the result of tools/install, from which the packages are built.
func TestInstalledTree(t *testing.T) {
	tier.CI(t)
	root := t.TempDir()
	const own = "# the operator's\n"
	write(t, filepath.Join(root, "etc/vipd/vipd.yaml"), own, 0o600)
	if out, err := exec.Command("../tools/install", testkit.Script(t, ""), root, "/opt/ha").CombinedOutput(); err != nil {
		t.Fatalf("tools/install: %v\n%s", err, out)
	}
	doc := filepath.Join(root, "opt/ha/share/doc/vipd")

	t.Run("the configuration is kept", func(t *testing.T) {
		if got := testkit.Read(t, filepath.Join(root, "etc/vipd/vipd.yaml")); got != own {
			t.Errorf("vipd.yaml is now:\n%s", got)
		}
	})
	t.Run("the units follow the prefix", func(t *testing.T) {
		unit := testkit.Read(t, filepath.Join(root, "opt/ha/lib/systemd/system/vipd.service"))
		if !strings.Contains(unit, "/opt/ha/bin/vipd") || strings.Contains(unit, "/usr/bin/vipd") {
			t.Errorf("vipd.service is:\n%s", unit)
		}
	})
	t.Run("the changelog and each example are there", func(t *testing.T) {
		for _, name := range append(filesBelow(t, "examples"), "CHANGELOG.md") {
			if !testkit.Exists(filepath.Join(doc, name)) {
				t.Errorf("tools/install leaves out %s", name)
			}
		}
	})
	t.Run("links resolve", func(t *testing.T) {
		for _, file := range filesBelow(t, doc) {
			if filepath.Ext(file) == ".md" {
				checkLinks(t, file)
			}
		}
	})
	t.Run("links prefer the installed copy", func(t *testing.T) {
		if !strings.Contains(testkit.Read(t, filepath.Join(doc, "docs/recipes.md")), "](../examples/haproxy/haproxy.cfg)") {
			t.Error("recipes.md does not link to the installed haproxy.cfg")
		}
	})
}

// linkTarget matches a link or an image, and captures its target without the anchor.
var linkTarget = regexp.MustCompile(`\]\(([^)#]+)[)#]`)

// checkLinks looks for the target of each relative link beside the page, and for that of a link to the repository in
// the checkout.
func checkLinks(t *testing.T, page string) {
	t.Helper()
	for _, link := range linkTarget.FindAllStringSubmatch(testkit.Read(t, page), -1) {
		target := filepath.Join(filepath.Dir(page), link[1])
		if source, ok := strings.CutPrefix(link[1], repository); ok {
			target = filepath.Join("..", source)
		} else if strings.Contains(link[1], ":") {
			continue // another site
		}
		if !testkit.Exists(target) {
			t.Errorf("the installed %s links to %s, which does not exist", filepath.Base(page), link[1])
		}
	}
}

// filesBelow returns the paths of the files in a directory and its subdirectories.
func filesBelow(t *testing.T, dir string) []string {
	t.Helper()
	var files []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			files = append(files, filepath.Join(dir, name))
		}
		return err
	})
	if err != nil || len(files) == 0 {
		t.Fatalf("no files in %s: %v", dir, err)
	}
	return files
}
