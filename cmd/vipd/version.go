package main

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
)

// The Makefile sets version: -ldflags "-X main.version=1.2.3".
var version string

// programVersion returns the version of this build. After `go install`, that is the module's.
func programVersion() string {
	if version != "" {
		return version
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return moduleVersion("")
	}
	return moduleVersion(info.Main.Version)
}

// moduleVersion converts an untagged pseudo-version to the form of `git
// describe --always`, so that `go install` and make report the same version.
func moduleVersion(v string) string {
	if untagged := regexp.MustCompile(`^v0\.0\.0-\d{14}-([0-9a-f]{7})[0-9a-f]{5}(\+dirty)?$`).FindStringSubmatch(v); untagged != nil {
		return untagged[1] + strings.Replace(untagged[2], "+", "-", 1)
	}
	if v == "" || v == "(devel)" {
		return "dev"
	}
	return v
}

func versionCommand(o *options) *cobra.Command {
	return o.withOutputFlag(&cobra.Command{
		Use:     "version",
		GroupID: groupHost,
		Short:   "Print the version of this program",
		Args:    noArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			return o.show(c, build{programVersion(), runtime.Version()}, versionText())
		},
	})
}

// build says what this program is.
type build struct {
	Version string `json:"version"`
	Go      string `json:"go"`
}

func versionText() string { return fmt.Sprintf("vipd %s (%s)", programVersion(), runtime.Version()) }
