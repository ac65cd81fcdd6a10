package conf

import (
	"errors"
	"fmt"

	"github.com/vipd/vipd/config"
	"github.com/vipd/vipd/hint"
	"github.com/vipd/vipd/internal/pair"
)

// CheckPair returns the first setting of file that contradicts a mode, with its place and a hint, or nil.
func CheckPair(mode pair.Mode, file *config.Config) error {
	err := file.CheckPair(string(mode))
	if all, ok := errors.AsType[*config.Errors](err); ok {
		p := all.Problems[0]
		return hint.New(fmt.Sprintf("%s:%d:%d: %s", p.File, p.Line, p.Column, p.Message), p.Hint)
	}
	return err
}
