package versus

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"time"
)

// Table is the part of a command line that says which cells of a table run, and how.
type Table struct {
	Noun     string        // what the program calls a cell; its plural is the flag that chooses
	Form     string        // of a cell's name, as "PROGRAM/CONDITION"
	Parallel int           // the flag -parallel; a program sets its default
	Detect   time.Duration // the flag -detect
	Lists    bool          // the flag -list

	pattern string
	chosen  []string
}

// Flags defines the flags.
func (t *Table) Flags(f *flag.FlagSet) {
	plural := t.Noun + "s"
	f.StringVar(&t.pattern, plural, "", "run only the "+plural+" whose names, "+t.Form+", match this `regexp`")
	f.DurationVar(&t.Detect, "detect", 0, "the detection time of both systems; 0 leaves the defaults")
	f.IntVar(&t.Parallel, "parallel", t.Parallel, "how many "+plural+" run at the same time")
	f.BoolVar(&t.Lists, "list", false, "print the names of the "+plural+" instead of running them")
}

// Choose checks the flags, and applies them to the names of all cells.
func (t *Table) Choose(names []string) error {
	wanted, err := regexp.Compile(t.pattern)
	if err != nil {
		return fmt.Errorf("-%ss: %w", t.Noun, err)
	}
	t.chosen = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !wanted.MatchString(name) })
	switch {
	case len(t.chosen) == 0:
		return fmt.Errorf("no %s matches %q; -list prints their names", t.Noun, t.pattern)
	case t.Parallel < 1:
		return errors.New("-parallel must be at least 1")
	}
	return nil
}

// Has reports whether a cell is chosen.
func (t *Table) Has(name string) bool { return slices.Contains(t.chosen, name) }

// List prints the names of the chosen cells.
func (t *Table) List(w io.Writer) {
	for _, name := range t.chosen {
		fmt.Fprintln(w, name)
	}
}
