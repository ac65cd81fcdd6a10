package main

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/keepalived"
)

func importCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:     "import FILE…",
		GroupID: groupHost,
		Short:   "Convert a keepalived configuration for vipd",
		Long: `Read the keepalived.conf of each host of a service, all at once, and write a
vipd.yaml for each host. stderr names the lines of the sources that vipd changes or drops,
and why; -o json reports every line. Nothing on this host is changed or started.

The last lines begin with !, and need your review. Instances that move independently
become groups of one file. A host is named after its file, or after its directory if all files
have one name; @host lines use that name. Scripts are searched for commands that need
keepalived, if they are beside the file or at their path on this machine.

Two hosts without --witness become a pair in available mode: as with VRRP, both can
hold the VIP while the network between them is split. See vipd pair --help.

With --to DIR, the files for a host go into a folder of DIR that is named after the
host's file, to be copied to /etc/vipd there. A host with virtual_server blocks also gets
a keepalived.conf without VRRP. Without --to, a single vipd.yaml goes to stdout.`,
		Example: "  vipd import vm1.conf vm2.conf --address 10.11.12.4,10.11.12.5 --witness 10.11.12.6 --to new",
		Args: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return control.UsageError(c.CommandPath()+" vm1.conf vm2.conf --to new", "import needs the keepalived.conf of each host")
			}
			return nil
		},
	}
	var addresses []string
	var to string
	how := keepalived.Options{Read: keepalived.Files}
	c.Flags().StringSliceVar(&addresses, "address", nil, "the node IP `ADDRESS` of each host, in the order of the files")
	c.Flags().StringVar(&how.Witness, "witness", "", "the node IP `ADDRESS` of an additional host that only votes")
	c.Flags().BoolVar(&how.Separate, "separate", false, "make a file for vipd@NAME.service of each group, with a cluster of its own")
	c.Flags().StringVar(&to, "to", "", "write the files into the new folder `DIR`")
	c.RunE = func(c *cobra.Command, files []string) error {
		hosts, err := sources(c, files, addresses, how.Witness)
		if err != nil {
			return err
		}
		r, err := keepalived.Import(hosts, how)
		if err != nil {
			return control.UsageError(hint.Of(err), "%v", err)
		}
		return o.deliver(c, r, to)
	}
	return o.withOutputFlag(c)
}

// sources reads the configuration of each host.
func sources(c *cobra.Command, files, addresses []string, witness string) ([]keepalived.Host, error) {
	if len(addresses) > 0 && len(addresses) != len(files) {
		return nil, control.UsageError("write them in the order of the files: --address 10.11.12.4,10.11.12.5",
			"each file needs one address, and there are %d for %s", len(addresses), display.Plural(len(files), "file"))
	}
	for _, text := range append(addresses[:len(addresses):len(addresses)], witness) {
		if _, err := netip.ParseAddr(text); err != nil && text != "" {
			return nil, control.UsageError(c.CommandPath()+" --help", "%q is not an IP address", text)
		}
	}
	var hosts []keepalived.Host
	for i, file := range files {
		in, err := interruptible(c.Context(), func() (keepalived.Input, error) { return keepalived.Open(file) })
		if err != nil {
			return nil, err
		}
		h := keepalived.Host{Config: in}
		if len(addresses) > 0 {
			h.Address = addresses[i]
		}
		hosts = append(hosts, h)
	}
	return hosts, nil
}

// deliver writes the files and reports how each source line was handled.
func (o *options) deliver(c *cobra.Command, r *keepalived.Result, to string) error {
	text := strings.TrimSuffix(r.Files[0].Text, "\n")
	switch {
	case to != "":
		names, err := save(slices.Concat(r.Files, r.Balancers), to)
		if err != nil {
			return err
		}
		text = strings.Join(names, "\n")
	case o.format == formatText && len(r.Files) > 1:
		return control.UsageError("add --to DIR", "there are %d files to write", len(r.Files))
	}
	if o.format != formatText {
		return o.show(c, r, text)
	}
	c.PrintErr(linesText(r.Lines))
	err := o.show(c, r, text)
	for _, todo := range r.Todo { // the review items come last, so that they stay on the screen
		c.PrintErrln("! " + display.Plain(todo))
	}
	return err
}

// longestPlace is the maximum width of the file:line column.
const longestPlace = 200

// linesText reports the source lines that were changed or dropped. Lines with the same keyword and reason are listed
// once, since the hosts' files are mostly alike. What needs review is left to the marks below.
func linesText(lines []keepalived.Line) string {
	type kind struct{ keyword, why string }
	listed := make(map[kind]bool)
	var rows [][]string
	for _, l := range lines {
		keyword, _, _ := strings.Cut(l.Text, " ")
		if l.Fate != keepalived.Taken && l.Rest != "" && !listed[kind{keyword, l.Rest}] {
			listed[kind{keyword, l.Rest}] = true
			rows = append(rows, []string{fmt.Sprintf("%s:%d", l.File, l.Line), string(l.Fate), l.Text, l.Rest})
		}
	}
	var text strings.Builder
	for _, line := range display.Table(rows, longestPlace, 10, 40) {
		text.WriteString(display.Plain(line) + "\n")
	}
	fmt.Fprintf(&text, "the other lines were taken over, are like one of these, or are marked below; -o json lists all %d\n", len(lines))
	return text.String()
}

// save writes the files into subdirectories of the new directory to, and
// returns their paths.
func save(files []keepalived.File, to string) ([]string, error) {
	if err := os.Mkdir(to, 0o755); err != nil { //nolint:gosec // as open as the umask allows: the names in it are no secret
		if errors.Is(err, os.ErrExist) {
			return nil, control.UsageError("name a new folder", "%s exists already", to)
		}
		return nil, err
	}
	var names []string
	for _, f := range files {
		name := filepath.Join(to, f.Host, f.Name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil { //nolint:gosec // see above
			return nil, err
		}
		if err := os.WriteFile(name, []byte(f.Text), 0o600); err != nil { // scripts and checkers may have passwords
			return nil, err
		}
		names = append(names, name)
	}
	return names, nil
}
