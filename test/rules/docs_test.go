package rules

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

var (
	namedTest    = regexp.MustCompile("`(Test\\w+)(…?)`")
	relativeLink = regexp.MustCompile(`\]\(([^):#]*)(?:#([^)]*))?\)`)
	heading      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor  = regexp.MustCompile(`[^\p{L}\p{N}_\- ]`)
)

// TestDocumentsNameWhatIsThere follows each relative link and looks for each test that a document
// names. `TestFoo…` stands for all tests whose names begin so.
func TestDocumentsNameWhatIsThere(t *testing.T) {
	tests := testNames(t)
	exists := func(name string, begins bool) bool {
		for test := range tests {
			if test == name || begins && strings.HasPrefix(test, name) {
				return true
			}
		}
		return false
	}
	for _, document := range documents(t) {
		text := testkit.Read(t, document)
		for _, m := range namedTest.FindAllStringSubmatch(text, -1) {
			if !exists(m[1], m[2] != "") {
				t.Errorf("%s names %s, and there is no such test", document, m[0])
			}
		}
		for _, m := range relativeLink.FindAllStringSubmatch(text, -1) {
			target := document
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(document), m[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s links to %s: %v", document, m[1], err)
			} else if m[2] != "" && !anchors(testkit.Read(t, target))[m[2]] {
				t.Errorf("%s links to #%s, and %s has no such heading", document, m[2], target)
			}
		}
	}
}

func documents(t *testing.T) []string {
	t.Helper()
	var found []string
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "test/*.md"} {
		names, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			t.Fatal(err)
		}
		found = append(found, names...)
	}
	return found
}

// anchors are what links to the headings of a document end in: GitHub's way to write them.
func anchors(document string) map[string]bool {
	found := make(map[string]bool)
	for _, m := range heading.FindAllStringSubmatch(document, -1) {
		plain := notInAnchor.ReplaceAllString(strings.ToLower(m[1]), "")
		found[strings.ReplaceAll(plain, " ", "-")] = true
	}
	return found
}

// namedPage matches a page of the manual in a message, with its directory. The meanings of codes have Markdown links.
var namedPage = regexp.MustCompile(`(\]\()?([\w/]*/)?([\w-]+\.md)\b`)

func TestMessagesNameTheManualByItsPathOnTheHost(t *testing.T) {
	for _, file := range sources(t) {
		if strings.HasSuffix(file.name, "_test.go") {
			continue
		}
		for line := range strings.Lines(testkit.Read(t, filepath.Join(root, file.name))) {
			code, _, _ := strings.Cut(line, "// ")
			for _, m := range namedPage.FindAllStringSubmatch(code, -1) {
				_, err := os.Stat(filepath.Join(root, "docs", m[3]))
				isLink := m[1] != "" || strings.Contains(code, "https://")
				if !isLink && (m[2] != "/usr/share/doc/vipd/docs/" || err != nil) {
					t.Errorf("%s names %s, which is not on the host", file.name, m[0])
				}
			}
		}
	}
}
