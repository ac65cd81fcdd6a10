// Package debian makes and caches the file systems that booted test hosts run on.
package debian

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/vipd/vipd/internal/hint"
)

// DefaultCache returns the directory in which the file systems are kept, because each takes minutes to make.
func DefaultCache() string {
	home, _ := os.UserCacheDir() // "" is the working directory
	return filepath.Join(home, "vipd-acceptance")
}

// Root returns the directory with the file system that a bash script makes in the directory that it is given. The
// script runs only if the cache lacks its result.
func Root(ctx context.Context, script, cache string, progress io.Writer) (root string, err error) {
	made := sha256.Sum256([]byte(script))
	root = filepath.Join(cache, fmt.Sprintf("debian-12-%x", made[:4]))
	if _, err := os.Stat(root); err == nil {
		return root, nil
	}
	if _, err := exec.LookPath("debootstrap"); err != nil {
		return "", hint.Add(errors.New("debootstrap is not installed"), "apt-get install debootstrap")
	}
	fmt.Fprintf(progress, "making a Debian in %s; that takes minutes, once\n", root)
	cmd := exec.CommandContext(ctx, "bash", "-c", script, "debian", root)
	cmd.WaitDelay = time.Second
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", errors.Join(fmt.Errorf("make a Debian: %w\n%s", err, out), os.RemoveAll(root+".part"))
	}
	return root, nil
}
