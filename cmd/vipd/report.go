package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/journal"
)

// report prints err, if it is not nil, and returns the exit code.
func report(stderr io.Writer, err error) int {
	if err == nil {
		return 0
	}
	if s, ok := errors.AsType[severity](err); ok {
		return int(s)
	}
	text, code := errorText(err)
	priority := ""
	if journal.Reads(stderr, os.Getenv("JOURNAL_STREAM")) {
		priority = journal.ErrorPriority
	}
	for line := range strings.Lines(text) {
		fmt.Fprint(stderr, priority, line)
	}
	return code
}

// errorText formats err for an operator, and returns the exit code.
func errorText(err error) (string, int) {
	if _, ok := errors.AsType[*config.Errors](err); ok {
		code := control.CodeUsage
		if _, final := errors.AsType[finalError](err); final {
			code = control.CodeFinal
		}
		return err.Error() + "\n", code // already formatted, on several lines
	}
	e := control.ErrorOf(err)
	if errors.Is(err, context.Canceled) { // only a signal cancels a command
		e = &control.Error{
			Message: strings.Replace(e.Message, context.Canceled.Error(), "interrupted", 1),
			Advice:  cmp.Or(e.Advice, "`vipd status` shows the state of this host"), Details: e.Details, Code: e.Code,
		}
	}
	text := "vipd: " + oneLine(e.Message) + "\n"
	if hint := hintFor(err, e); hint != "" {
		text += "hint: " + oneLine(hint) + "\n"
	}
	for line := range strings.Lines(e.Details) {
		text += display.Plain(strings.TrimSuffix(line, "\n")) + "\n"
	}
	return text, e.Code
}

// hintFor returns the error's hint. A permission error without one gets a
// default hint.
func hintFor(err error, e *control.Error) string {
	if e.Advice == "" && errors.Is(err, fs.ErrPermission) {
		return "are you root? use sudo"
	}
	return e.Advice
}

// oneLine turns a message into a single line without control characters.
func oneLine(text string) string {
	return display.Plain(strings.ReplaceAll(strings.TrimSpace(text), "\n", "; "))
}
