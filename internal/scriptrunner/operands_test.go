package scriptrunner

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOperandsAreCodeAndNotData(t *testing.T) {
	dir := t.TempDir()
	for name, file := range map[string]struct {
		content string
		mode    fs.FileMode
	}{
		"data": {"ready\n", 0o644}, "shared": {"ready\n", 0o777}, "lock": {"", 0o644},
		"source": {"exit 0\n", 0o644}, "script": {"#!/bin/sh\n", 0o755}, "env": {"\x7fELF", 0o755},
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(file.content), file.mode); err != nil {
			t.Fatal(err)
		}
	}
	for command, want := range map[string]string{
		"/usr/bin/grep -q ready @data":                  "",
		"/usr/bin/test -x @script":                      "",
		"/usr/bin/pidof @script":                        "",
		"/etc/vipd/check.sh @data @shared":              "",
		"/etc/vipd/retry.sh @data @script":              "@script",
		"/etc/vipd/retry.sh 3 python3 @source":          "@source",
		"/bin/sh -e @source @data":                      "@source",
		"/bin/sh -c @source":                            "@source",
		"/bin/sh -c true sh @data":                      "",
		"/usr/bin/python3.11 -W ignore @source @data":   "@source",
		"/usr/bin/awk /ready/ @data":                    "",
		"/usr/bin/awk -f @source @data":                 "@source",
		"/usr/bin/env A=b grep -q ready @data":          "",
		"/usr/bin/env sh @source @data":                 "@source",
		"/usr/bin/timeout 1 @source @data":              "@source",
		"/usr/bin/sudo -u nobody @env sh @source @data": "@env @source",
		"/usr/bin/flock -n @lock @source":               "@source",
	} {
		got := strings.Join(Operands(strings.Fields(strings.ReplaceAll(command, "@", dir+"/"))), " ")
		if got = strings.ReplaceAll(got, dir+"/", "@"); got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}
