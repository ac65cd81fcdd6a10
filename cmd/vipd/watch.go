package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/view/statustext"
)

// watchStatus shows the status every second until ctx is done, even across a
// daemon restart. On a terminal it redraws the screen; otherwise it prints a
// line for each change.
func watchStatus(ctx context.Context, c *cobra.Command, daemon *control.Client) error {
	last := ""
	for ctx.Err() == nil {
		text, line, err := fetchStatusText(ctx, c, daemon)
		switch screen, ok := display.ScreenOf(c.OutOrStdout()); {
		case ctx.Err() != nil:
			return nil //nolint:nilerr // the end of ctx is the reason
		case err != nil && last == "":
			return err
		case ok:
			text = screen.Redraw(text)
		case line != last:
			text = time.Now().Format(time.DateTime) + " " + line + "\n"
		default:
			text = ""
		}
		if _, err := fmt.Fprint(c.OutOrStdout(), text); err != nil {
			return fmt.Errorf("print the status: %w", err)
		}
		last = line
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
	return nil
}

// fetchStatusText fetches the status, formatted for a terminal and as one line. If the
// daemon does not respond, both say why.
func fetchStatusText(ctx context.Context, c *cobra.Command, daemon *control.Client) (text, line string, err error) {
	s, err := control.GetStatus.Call(ctx, daemon)
	if err != nil {
		text, _ = errorText(err)
		return text, oneLine(err.Error()), err
	}
	return statustext.Text(s, time.Local, display.StyleFor(c.OutOrStdout())), statustext.Line(s), nil
}
