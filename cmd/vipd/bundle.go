package main

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/vipd/vipd/internal/config"
	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/hint"
	"github.com/vipd/vipd/internal/program"
	"github.com/vipd/vipd/internal/redact"
	"github.com/vipd/vipd/internal/view/explain"
	"github.com/vipd/vipd/internal/view/statustext"
)

func reportCommand(o *options) *cobra.Command {
	return o.withOutputFlag(&cobra.Command{
		Use:     "report [FILE]",
		GroupID: groupMonitoring,
		Short:   "Write a support bundle: status, events, log, configuration",
		Long: `Write an archive for a bug report, readable only by you: status, history, all members'
events around the last move, the configuration, the recent log, and the versions of vipd
and the system. A part that is unavailable is replaced by the reason.

Keys, tokens, script arguments, URL queries and comments are removed. The output of
your scripts is included, so review the archive before you publish it.`,
		Example: "  vipd report",
		Args:    optionalArgument("the name of a file", "vipd.tar.gz", "for a name with host and time"),
		RunE: func(c *cobra.Command, args []string) error {
			b, err := newBundle(o.config)
			if err != nil {
				return err
			}
			name := fmt.Sprintf("vipd-report-%s-%s", b.cfg.Node.Name, b.now.Format("20060102-150405"))
			file := cmp.Or(strings.Join(args, ""), name+".tar.gz")
			ctx, end := control.BeginProgress(c.Context(), "the status, the log and the events of all members")
			parts := b.parts(ctx)
			err = writeBundle(file, name, parts, b.now)
			end()
			if err != nil {
				return fmt.Errorf("write the report: %w", err)
			}
			names := make([]string, len(parts))
			for i, p := range parts {
				names[i] = p.name
			}
			return o.show(c, bundled{file, names}, file+" has "+strings.Join(names, ", ")+". Look through it before you publish it.")
		},
	})
}

// bundled is the result of vipd report.
type bundled struct {
	File  string   `json:"file"`
	Parts []string `json:"parts"` // the names of the files inside
}

// bundle is the content of a bug report.
type bundle struct {
	cfg    *config.Config
	daemon *control.Client
	now    time.Time

	unit    string
	invalid bool // the file has errors, and cfg has only the host name and the socket
}

// newBundle prepares a report for the instance with that configuration file. Errors in the file do not
// prevent a report: that is when one is needed.
func newBundle(file string) (bundle, error) {
	b := bundle{now: time.Now(), unit: unitOf(file)}
	var err error
	if b.cfg, err = config.Load(file); err != nil {
		if _, unreadable := os.ReadFile(file); unreadable != nil {
			return b, err
		}
		b.cfg = &config.Config{Socket: config.SocketOf(file)}
		b.invalid = true
		b.cfg.Node.Name, _ = os.Hostname() // only for the name of the report
	}
	b.daemon = control.NewClient(b.cfg.Socket, b.unit)
	return b, nil
}

// configuration returns the file without secrets. The errors of an invalid file would quote its lines.
func (b bundle) configuration(context.Context) (string, error) {
	if b.invalid {
		return "", hint.New("the file has errors, so its secrets cannot be removed", "`vipd check` lists them")
	}
	return b.cfg.Redacted()
}

// part is a file of the bundle.
type part struct{ name, text string }

// source produces one part.
type source struct {
	name string
	make func(context.Context) (string, error)
}

// collect returns the part, or the reason why it is unavailable, with secrets removed.
func (s source) collect(ctx context.Context, withoutSecrets func(string) string) part {
	text, err := s.make(ctx)
	if err != nil {
		text = "not available: " + hint.Text(err)
	}
	text = redact.Tokens(withoutSecrets(text)) // first, since an escaped secret would not be recognized
	return part{s.name, display.EscapeJSON(text) + "\n"}
}

// parts collects all parts.
func (b bundle) parts(ctx context.Context) []part {
	status := func(ctx context.Context) (string, error) { return inJSON(control.GetStatus.Call(ctx, b.daemon)) }
	// The sources of one batch depend on each other, and so are collected in turn.
	batches := [][]source{{{"versions.txt", b.versions}, {"status.json", status}}, b.eventSources(ctx, "", b.daemon)}
	for _, g := range b.cfg.Groups {
		batches = append(batches, b.eventSources(ctx, g.Group+"-", control.NewClient(g.Socket, config.Unit(g.Name))))
	}
	batches = append(batches, []source{{"vipd.yaml", b.configuration}, {"log.txt", b.log}})
	withoutSecrets := b.cfg.Redact()
	parts := make([][]part, len(batches))
	var collecting errgroup.Group
	collecting.SetLimit(concurrentGroups)
	for i, batch := range batches {
		collecting.Go(func() error {
			for _, s := range batch {
				parts[i] = append(parts[i], s.collect(ctx, withoutSecrets))
			}
			return nil
		})
	}
	_ = collecting.Wait() // a failure is the text of its part
	return slices.Concat(parts...)
}

// concurrentGroups is how many groups are asked for their events at once. With many groups, the waits for a silent
// member would add up.
const concurrentGroups = 6

func (b bundle) log(ctx context.Context) (string, error) {
	log, err := program.Output(ctx, "journalctl", "--no-pager", "--output=short-iso-precise", "--lines=5000", "--unit="+b.unit)
	return redact.Options(b.cfg.RedactFenceLog(log)), err
}

// eventSources returns the sources for all members' events in one group: those
// around the last move, and the later ones of the last few minutes.
func (b bundle) eventSources(ctx context.Context, prefix string, daemon *control.Client) []source {
	lastMove := sync.OnceValues(func() (explain.Incident, error) { return incident(ctx, daemon, "", b.now) })
	return []source{
		{prefix + "explain.txt", func(context.Context) (string, error) {
			last, unexplained := lastMove()
			return statustext.Incident(last, time.Local, display.Style{}), unexplained
		}},
		{prefix + "events.json", func(context.Context) (string, error) { return inJSON(lastMove()) }},
		{prefix + "later.json", func(ctx context.Context) (string, error) {
			last, _ := lastMove() // without one, all recent events count as later
			period := laterThan(last.Change, b.now)
			if !period.From.Before(period.To) {
				return inJSON(control.Evidence{Members: []control.Account{}}, nil)
			}
			return inJSON(control.GetEvidence.Call(ctx, daemon, period))
		}},
	}
}

// laterThan returns the last few minutes, without the time that belongs to a move.
func laterThan(move control.Change, now time.Time) control.Period {
	period := control.Period{From: now.Add(-explain.Before), To: now}
	if end := explain.Around(move).To; end.After(period.From) {
		period.From = end
	}
	return period
}

func (b bundle) versions(context.Context) (string, error) {
	var kernel unix.Utsname
	if err := unix.Uname(&kernel); err != nil {
		return "", fmt.Errorf("ask for the kernel: %w", err)
	}
	system, err := os.ReadFile("/etc/os-release")
	if err != nil {
		system = []byte(err.Error())
	}
	field := func(text [65]byte) string { return unix.ByteSliceToString(text[:]) }
	return fmt.Sprintf("%s\n%s %s %s %s\n\n%s", versionText(), field(kernel.Sysname), field(kernel.Release),
		field(kernel.Version), field(kernel.Machine), system), nil
}

func inJSON(v any, err error) (string, error) {
	if err != nil {
		return "", err
	}
	text, err := json.MarshalIndent(v, "", "  ")
	return string(text), err
}

// writeBundle writes the parts to a tar.gz archive under the directory dir.
// Only the user can read the file, and an existing file is not overwritten.
func writeBundle(file, dir string, parts []part, now time.Time) (err error) {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	packed := gzip.NewWriter(f)
	archive := tar.NewWriter(packed)
	for _, p := range parts {
		if err == nil {
			err = archive.WriteHeader(&tar.Header{Name: dir + "/" + p.name, Mode: 0o600, Size: int64(len(p.text)), ModTime: now})
		}
		if err == nil {
			_, err = io.WriteString(archive, p.text)
		}
	}
	for _, c := range []io.Closer{archive, packed, f} {
		err = cmp.Or(err, c.Close())
	}
	return err
}
