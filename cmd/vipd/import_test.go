package main

import (
	"strings"
	"testing"

	"github.com/vipd/vipd/test/testkit"
)

// A session can't show a file of vipd: its comments look like typed lines.
func TestImportPrintsAFile(t *testing.T) {
	var text strings.Builder
	for _, options := range []string{"", " -o json", " --address 10.11.12.20"} {
		command := "import testdata/keepalived/small.conf" + options
		text.WriteString("$ vipd " + command + "\n")
		run(t.Context(), strings.Fields(command), strings.NewReader(""), &text, &text)
	}
	testkit.Golden(t, "testdata/import.txt", text.String())
}
