package main

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/vipd/vipd/hint"
)

//go:embed debian
var debianScript string

// debian returns the directory with the file system that the hosts boot. If the cache has none that
// was made by this script, debian makes it.
func debian(ctx context.Context, script, cache string, progress io.Writer) (root string, err error) {
	made := sha256.Sum256([]byte(script))
	root = filepath.Join(cache, fmt.Sprintf("debian-12-%x", made[:4]))
	if _, err := os.Stat(root); err == nil {
		return root, nil
	}
	if _, err := exec.LookPath("debootstrap"); err != nil {
		return "", hint.Add(errors.New("debootstrap is not installed"), "apt-get install debootstrap")
	}
	fmt.Fprintf(progress, "making a Debian 12 in %s; that takes minutes, once\n", root)
	cmd := exec.CommandContext(ctx, "bash", "-c", script, "debian", root)
	cmd.WaitDelay = time.Second
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", errors.Join(fmt.Errorf("make a Debian: %w\n%s", err, out), os.RemoveAll(root+".part"))
	}
	return root, nil
}
