package main

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/view"
	"github.com/vipd/vipd/internal/view/statustext"
)

// severity is the exit code of a Nagios-compatible plugin (Monitoring Plugins
// Development Guidelines, "Plugin Return Codes"). As an error, it ends the
// command with that code and prints nothing.
type severity int

const (
	severityOK       = severity(view.OK)
	severityCritical = severity(view.Critical)
	severityUnknown  = severity(view.Unknown)
)

func (s severity) String() string { return [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[s] }

func (s severity) Error() string { return s.String() }

// plugin prints the status as a monitoring plugin does: one line, with
// performance data.
func (o *options) plugin(c *cobra.Command) error {
	var s control.Status
	daemon, err := o.statusClient(c.Context())
	if err == nil {
		s, err = control.GetStatus.Call(c.Context(), daemon)
	}
	_, misfiled := errors.AsType[*config.Errors](err)
	switch {
	case misfiled:
		return conclude(c, severityUnknown, "the configuration can't be used: `vipd check` says why")
	case errors.Is(err, fs.ErrPermission), err != nil && (control.ErrorOf(err).Code == control.CodeUsage || c.Context().Err() != nil):
		return conclude(c, severityUnknown, err.Error())
	case err != nil:
		return conclude(c, severityCritical, err.Error())
	}
	return conclude(c, severity(view.VerdictOf(s)), statustext.Line(s), performance(s)...)
}

// asPlugin turns an error that ended `vipd status --check` before it could conclude, such as a wrong argument, into
// UNKNOWN. A monitoring system would take the usual exit code for CRITICAL or WARNING. c is the command that ran.
func asPlugin(c *cobra.Command, args []string, err error) error {
	_, concluded := errors.AsType[severity](err)
	check := func(arg string) bool {
		return arg == "--check" || (strings.HasPrefix(arg, "--check=") && arg != "--check=false")
	}
	// Parsing stops at the first wrong flag, and a wrong flag before the command's name hides that name.
	isStatus := c.Name() == "status" || (!c.HasParent() && slices.Contains(args, "status"))
	if err == nil || concluded || !isStatus || !slices.ContainsFunc(args, check) {
		return err
	}
	_ = conclude(c, severityUnknown, hint.Text(err)) // the exit code says it even if the line cannot be written
	return severityUnknown
}

// conclude prints the plugin's line, in which "|" starts the performance data,
// and returns the severity unless it is OK.
func conclude(c *cobra.Command, s severity, text string, data ...string) error {
	line := fmt.Sprintf("VIPD %s: %s", s, strings.ReplaceAll(oneLine(text), "|", "/"))
	if len(data) > 0 {
		line += " | " + strings.Join(data, " ")
	}
	if _, err := fmt.Fprintln(c.OutOrStdout(), line); err != nil || s == severityOK {
		return err
	}
	return s
}

// performance returns the performance data of a status. A threshold such as
// "2:" is the range outside of which the number of voters is critical.
func performance(s control.Status) []string {
	data := []string{fmt.Sprintf("warnings=%d", len(s.AllWarnings()))}
	if n := s.Cluster.Quorum; n.Reachable != nil {
		data = append(data, fmt.Sprintf("voters=%d;;%d:", *n.Reachable, n.Needed))
	}
	if s.Grouped() {
		return append(data, fmt.Sprintf("groups=%d unheld=%d;;0", len(s.Parts()), len(s.Unheld())))
	}
	if s.Holder != nil {
		data = append(data, fmt.Sprintf("held=%.0fs", s.Time.Sub(s.Holder.Since).Seconds()))
	}
	return data
}
