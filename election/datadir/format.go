package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/google/renameio/v2"

	"github.com/vipd/vipd/election/cluster"
)

// This file keeps a release from using a data directory that a later one has changed in an incompatible way. After a
// downgrade it could otherwise misread its votes, or overwrite what it does not understand.

// format is the version of the data directory's layout and content. The file
// formatName holds it as a decimal number; a directory without that file has
// format 1. Raise it only for a change that a reader of the earlier format
// would misread, and record the new number before the first such write.
const (
	format     = 1
	formatName = "format"
)

// checkFormat refuses a directory that this version can't read. It writes nothing.
func checkFormat(dir string) error {
	path := filepath.Join(dir, formatName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil
	}
	if err != nil {
		return openError(dir, err)
	}
	found, err := strconv.Atoi(strings.TrimSpace(string(text)))
	switch {
	case err != nil || found < 1:
		return cluster.Mistake(fmt.Sprintf("%s has %.20q, and should have the number of a format", path, text),
			"if no newer version of vipd has run on this host, delete that file and start vipd")
	case found > format:
		return cluster.Mistake(fmt.Sprintf("the data directory %s has format %d, and this version of vipd reads formats up to %d", dir, found, format),
			"install the newer version of vipd again")
	}
	return nil
}

// markFormat atomically creates the format file if it is missing. It need not sync the directory while the format is 1,
// since a missing file means the same.
func markFormat(dir string) error {
	path := filepath.Join(dir, formatName)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return renameio.WriteFile(path, fmt.Appendln(nil, format), 0o600, renameio.WithTempDir(dir))
}
