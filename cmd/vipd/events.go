package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/vipd/vipd/internal/control"
	"github.com/vipd/vipd/internal/display"
	"github.com/vipd/vipd/internal/events"
)

func eventsCommand(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:     "events",
		GroupID: groupMonitoring,
		Short:   "Show this host's recent events",
		Long: `Show this host's recent events, oldest first: VIP moves, unreachable members, failed
hooks, operator commands and so on.

Events of all groups are shown, unless -g names one.
With -f, new events are followed until Ctrl-C, even across a daemon restart.
With -o json, each line is a JSON object.`,
		Args: noArguments,
	}
	follow := c.Flags().BoolP("follow", "f", false, "follow new events until Ctrl-C")
	c.RunE = func(c *cobra.Command, _ []string) error {
		parts, err := o.parts(c.Context())
		if err != nil {
			return err
		}
		last := make([]uint64, len(parts))
		found, err := eventsOf(c.Context(), parts, last)
		if err != nil {
			return err
		}
		following := control.WithoutProgress(c.Context())
		for ; ; found, _ = eventsOf(following, parts, last) { // ignore errors while the daemon restarts
			if err := o.showEvents(c, found); err != nil || !*follow {
				return err
			}
			select {
			case <-time.After(time.Second / 2):
			case <-c.Context().Done():
				return nil
			}
		}
	}
	return o.withGroupFlags(c)
}

// eventsOf returns the new events of all parts, oldest first. last holds, for
// each part, the number of the last event already returned, and is updated.
func eventsOf(ctx context.Context, parts []grouped, last []uint64) ([]events.Event, error) {
	byPart := make([][]events.Event, len(parts))
	var asking errgroup.Group
	asking.SetLimit(concurrentGroups)
	for i, p := range parts {
		asking.Go(func() error {
			found, err := control.GetEvents.Call(ctx, p.Client, last[i])
			if err == nil && len(found) > 0 {
				last[i] = found[len(found)-1].Number
				byPart[i] = found
			}
			return err
		})
	}
	err := asking.Wait()
	all := slices.Concat(byPart...)
	slices.SortStableFunc(all, func(a, b events.Event) int { return a.Time.Compare(b.Time) })
	return all, err
}

func (o *options) showEvents(c *cobra.Command, found []events.Event) error {
	var text bytes.Buffer
	if o.format == formatJSON {
		if err := events.Write(&text, found); err != nil {
			return fmt.Errorf("print as JSON: %w", err)
		}
	} else {
		for _, e := range found {
			text.WriteString(eventText(e) + "\n")
		}
	}
	if _, err := io.WriteString(c.OutOrStdout(), display.EscapeJSON(text.String())); err != nil {
		return fmt.Errorf("print the events: %w", err)
	}
	return nil
}

// eventText formats an event as a log line.
func eventText(e events.Event) string {
	line := fmt.Sprintf("%s %-5s %s %s", e.Time.Local().Format("2006-01-02 15:04:05.000"), strings.ToUpper(e.Level), e.Message, e.Details)
	return display.Plain(strings.TrimSuffix(line, " {}"))
}
