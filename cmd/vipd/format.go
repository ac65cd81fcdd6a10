package main

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/display"
)

// format is the output format, the value of the flag -o.
type format string

const (
	formatText format = "text"
	formatJSON format = "json"
)

// String, Set and Type implement [github.com/spf13/pflag.Value].
func (f *format) String() string { return string(*f) }

// Set refuses a value that is not a format.
func (f *format) Set(value string) error {
	if v := format(value); v == formatText || v == formatJSON {
		*f = v
		return nil
	}
	return fmt.Errorf("must be text or json")
}

// Type names the values for the help.
func (f *format) Type() string { return "text|json" }

// withOutputFlag adds the flag -o to c, a command that prints a result.
func (o *options) withOutputFlag(c *cobra.Command) *cobra.Command {
	o.format = formatText
	c.Flags().VarP(&o.format, "output", "o", "the output format")
	completeFlag(c, "output", cobra.FixedCompletions([]string{string(formatText), string(formatJSON)}, cobra.ShellCompDirectiveNoFileComp))
	return c
}

// show prints a command's result: v as JSON or text, depending on the flag -o.
func (o *options) show(c *cobra.Command, v any, text string) error {
	if o.format == formatJSON {
		var err error
		if text, err = jsonText(v); err != nil {
			return err
		}
	}
	if _, err := fmt.Fprintln(c.OutOrStdout(), text); err != nil {
		return fmt.Errorf("print the result: %w", err)
	}
	return nil
}

// done is the JSON result of a command that only succeeds or fails.
type done struct{}

// jsonText returns v as indented JSON, with < and > unescaped.
func jsonText(v any) (string, error) {
	var text strings.Builder
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	if err := e.Encode(v); err != nil {
		return "", fmt.Errorf("print as JSON: %w", err)
	}
	return display.EscapeJSON(strings.TrimSuffix(text.String(), "\n")), nil
}
