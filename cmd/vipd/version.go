package main

import (
	_ "embed"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
)

// The Makefile sets version: -ldflags "-X main.version=1.2.3".
var version string

// nextRelease is the number of a build without a tag. tools/version reads the same file.
//
//go:embed next-release.txt
var nextRelease string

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

// moduleVersion converts a module's version to the form of tools/version, so that `go install` and make report the same.
func moduleVersion(v string) string {
	untagged := strings.TrimSpace(nextRelease) + "-dev"
	if v == "" || v == "(devel)" {
		return untagged
	}
	v = strings.Replace(v, "+dirty", "-dirty", 1)
	pseudo := regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{7})[0-9a-f]{5}(-dirty)?$`).FindStringSubmatch(v)
	if pseudo == nil {
		return v
	}
	return untagged + "." + pseudo[1] + pseudo[2]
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
