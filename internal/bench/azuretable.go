package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// figure is a number of each trial behind Azure's load balancer.
type figure struct {
	format, unit string
	of           func(azureTrial) float64
}

func tally(unit string, of func(azureTrial) int) figure {
	return figure{"%.0f", unit, func(t azureTrial) float64 { return float64(of(t)) }}
}

func milliseconds(of func(azureTrial) time.Duration) figure {
	return figure{"%.0f", "", func(t azureTrial) float64 { return ms(of(t)) }}
}

// azureColumn is a column of the table.
type azureColumn struct {
	head    string
	figures []figure
}

func azureTable() []azureColumn {
	const lost = " to the lost host"
	return []azureColumn{
		{"no new connection served, ms", []figure{milliseconds(func(t azureTrial) time.Duration { return t.Gap })}},
		{"new connections that failed", []figure{
			tally("", func(t azureTrial) int { return t.Failed }),
			tally(lost, func(t azureTrial) int { return t.Lost }),
		}},
		{fmt.Sprintf("connections lost by %d clients that keep theirs", persistentClients), []figure{
			tally(" closed", func(t azureTrial) int { return t.Closed }),
			tally(" hanging", func(t azureTrial) int { return t.Hanging }),
			tally(lost, func(t azureTrial) int { return t.PersistentLost }),
		}},
		{"these clients served again after, ms", []figure{milliseconds(func(t azureTrial) time.Duration { return t.Away })}},
		{"two hosts answered, ms", []figure{tally("", func(t azureTrial) int { return int(t.Overlap / time.Millisecond) })}},
	}
}

// azureRows returns the whole table, beginning with the heads of the columns.
func azureRows(columns []column) [][]string {
	heads := []string{"median / worst, or the only run", ""}
	for _, c := range azureTable() {
		heads = append(heads, c.head)
	}
	rows := [][]string{heads}
	for _, s := range azureScenarios() {
		title := s.title
		for _, c := range columns {
			trials := c.Azure[s.id]
			if len(trials) == 0 {
				continue
			}
			row := []string{title, c.Name + ", " + c.Detail}
			for _, c := range azureTable() {
				row = append(row, inWords(trials, c.figures))
			}
			rows, title = append(rows, row), ""
		}
	}
	return rows
}

// inWords returns the median and the worst of each figure that is not always 0. Of a single
// trial it returns only the value.
func inWords(trials []azureTrial, figures []figure) string {
	var words []string
	for _, f := range figures {
		var values []float64
		for _, t := range trials {
			values = append(values, f.of(t))
		}
		slices.Sort(values)
		switch worst := values[len(values)-1]; {
		case worst <= 0:
		case len(values) == 1:
			words = append(words, fmt.Sprintf(f.format+"%s", worst, f.unit))
		default:
			words = append(words, fmt.Sprintf(f.format+" / "+f.format+"%s", values[(len(values)-1)/2], worst, f.unit))
		}
	}
	return cmp.Or(strings.Join(words, ", "), "0")
}

// writeAzure writes the table for people.
func writeAzure(w io.Writer, columns []column) {
	fmt.Fprintf(w, "Behind Azure's load balancer, a probe each %v; %d new connections a second, each with one retry:\n", azureInterval, newClients)
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, row := range azureRows(columns) {
		fmt.Fprintln(table, strings.Join(row, "\t"))
	}
	table.Flush()
	for _, c := range columns {
		c.writeNotes(w)
	}
}

// markAzure writes the table for docs/benchmarks.md.
func markAzure(w io.Writer, columns []column) {
	rows := azureRows(columns)
	markRow(w, rows[0]...)
	fmt.Fprintln(w, strings.Repeat("|---", len(rows[0]))+"|")
	for _, row := range rows[1:] {
		markRow(w, row...)
	}
}
