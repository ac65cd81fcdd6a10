package health

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// File checks that a path exists, whatever its type. Symbolic links are
// followed.
type File struct {
	Path string
	// Absent reverses the check: the path must not exist.
	Absent bool
}

func (f File) try(context.Context) error {
	_, err := os.Stat(f.Path)
	missing := errors.Is(err, fs.ErrNotExist)
	switch {
	case err != nil && !missing:
		return err // existence is unknown, so fail either way
	case missing && !f.Absent:
		return fmt.Errorf("%s does not exist", f.Path)
	case !missing && f.Absent:
		return fmt.Errorf("%s exists", f.Path)
	}
	return nil
}
