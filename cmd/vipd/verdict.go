package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/diag"
)

// verdict is the result of vipd check for one file. Its lists are never nil.
type verdict struct {
	File     string           `json:"file"`
	Problems []config.Problem `json:"problems"` // empty if the file is valid
	Warnings []string         `json:"warnings"`

	text     string // the text output; empty if there are problems
	warnings []diag.Diagnostic
	err      error // nil if there are no problems
}

// accepted returns the verdict on a valid file, with text as its text output.
func accepted(file, text string, warnings []diag.Diagnostic) verdict {
	v := verdict{File: file, Problems: []config.Problem{}, Warnings: []string{}, text: text}
	v.warn(warnings)
	return v
}

func (v *verdict) warn(warnings []diag.Diagnostic) {
	for _, w := range warnings {
		v.warnings = append(v.warnings, w)
		v.Warnings = append(v.Warnings, w.String())
	}
}

// refused is the verdict on a file with problems.
func refused(file string, err error) verdict {
	e := control.ErrorOf(err)
	v := verdict{File: file, Problems: []config.Problem{{Message: e.Message, Hint: e.Advice}}, Warnings: []string{}, err: err}
	if problems, ok := errors.AsType[*config.Errors](err); ok {
		v.Problems = problems.Problems
	}
	return v
}

// showVerdicts prints the verdicts and the warnings. It returns the problems of all files.
func (o *options) showVerdicts(c *cobra.Command, verdicts ...verdict) error {
	var texts []string
	var wrong config.Errors
	for _, v := range verdicts {
		for _, w := range v.warnings {
			text, _ := errorText(w.Err())
			c.PrintErr(text)
		}
		if v.err == nil {
			texts = append(texts, v.text)
		} else {
			wrong.Problems = append(wrong.Problems, v.Problems...)
		}
	}
	if o.format == formatJSON || len(texts) > 0 {
		if err := o.show(c, verdicts, strings.Join(texts, "\n")); err != nil {
			return err
		}
	}
	if len(verdicts) > 1 && len(wrong.Problems) > 0 {
		return &wrong
	}
	return verdicts[0].err
}
