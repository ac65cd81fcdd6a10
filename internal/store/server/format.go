package server

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/vipd/vipd/internal/hint"
)

// format is the version of the layout of a [Directory]. The file formatFile has it as a decimal number; a
// directory without that file has format 1.
const (
	format     = 1
	formatFile = "format"
)

// checkFormat refuses a directory that this version can't read. It writes nothing.
func (d Directory) checkFormat() error {
	file := filepath.Join(string(d), formatFile)
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("the directory of the server: %w", err)
	}
	switch found, _ := strconv.Atoi(strings.TrimSpace(string(text))); {
	case found < 1:
		return hint.New(fmt.Sprintf("%s has %.20q, and should have the number of a format", file, text),
			"if no newer version of vipd has used the directory, delete that file")
	case found > format:
		return hint.New(fmt.Sprintf("the directory %s has format %d, and this version of vipd reads formats up to %d",
			string(d), found, format),
			"install the newer version of vipd again")
	}
	return nil
}

// markFormat creates the format file if it is missing. The caller must hold the
// lock.
func (d Directory) markFormat() error {
	file := filepath.Join(string(d), formatFile)
	if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return d.writeFile(file, fmt.Appendln(nil, format))
}
