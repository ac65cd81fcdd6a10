package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
)

// nextScript makes the next version of a package: bash -c SCRIPT next PACKAGE DIRECTORY.
const nextScript = `set -e
dpkg-deb --raw-extract "$1" "$2/tree"
go build -ldflags '-s -w -X main.version=next' -o "$2/tree/usr/bin/vipd" ./cmd/vipd
sed -i 's/^Version: .*/&.next/' "$2/tree/DEBIAN/control"
dpkg-deb --root-owner-group -Znone --build "$2/tree" "$2"
`

// files returns what the machines have in /root: the package, in next/ its next version, and in
// ansible/ the role.
func files(ctx context.Context, first string) (map[string]string, error) {
	work, err := os.MkdirTemp("", "vipd-next-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	if out, err := exec.CommandContext(ctx, "bash", "-c", nextScript, "next", first, work).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("make the next version of %s: %w\n%s", first, err, out)
	}
	next, _ := filepath.Glob(filepath.Join(work, "*.deb")) // fails only for malformed patterns
	all := map[string]string{}
	for _, from := range []struct{ file, to string }{{first, "root/"}, {next[0], "root/next/"}} {
		content, err := os.ReadFile(from.file)
		if err != nil {
			return nil, err
		}
		all[from.to+filepath.Base(from.file)] = string(content)
	}
	return all, addRole(all)
}

// addRole adds what an administrator has for Ansible.
func addRole(all map[string]string) error {
	role := os.DirFS("deploy")
	return fs.WalkDir(role, "ansible", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(role, path)
		all["root/"+path] = string(content)
		return err
	})
}
