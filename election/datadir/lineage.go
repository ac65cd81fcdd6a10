package datadir

import "slices"

// This file tells whether a data directory still has the state that a peer has seen.
//
// A host renews its [Mark] after it has made progress, and its peers store the mark. A counter would not
// do: a restored host counts on from its backup, and soon passes the number that a peer has. So each mark
// names the run of the daemon that made it, and a host remembers which numbers its recent runs have used.

// Mark names a state of a data directory. Every lineage has the zero Mark, which a peer shows if it has seen none.
type Mark struct {
	Run    string `json:"r"` // random; the run of the daemon that made the mark
	Number uint64 `json:"n"` // grows with each mark, also across runs
}

// Lineage is the history of a data directory. Its methods return changed copies, and never modify it.
type Lineage struct {
	// Runs has the last mark of each recent run, the oldest first. A run has made all its marks up to that number.
	Runs []Mark `json:"runs,omitempty"`
	// Forgotten is the number up to which all marks count as this directory's, whatever their run. It keeps Runs short,
	// at the price of missing a restore that only so old a mark would reveal.
	Forgotten uint64 `json:"forgotten,omitempty"`
}

const (
	// maxRuns limits Runs, since the lineage must fit into the first message of a connection.
	maxRuns = 32
	// unseenMarks is more marks than a host can have made after the one that a peer has.
	unseenMarks = 1_000_000
)

// Last returns the newest mark.
func (l Lineage) Last() Mark {
	if len(l.Runs) == 0 {
		return Mark{Number: l.Forgotten}
	}
	return l.Runs[len(l.Runs)-1]
}

// Has reports whether the directory has been in the state m.
func (l Lineage) Has(m Mark) bool {
	return m.Number <= l.Forgotten || slices.ContainsFunc(l.Runs, func(last Mark) bool { return last.Run == m.Run && m.Number <= last.Number })
}

// Renewed returns l with a new mark of run.
func (l Lineage) Renewed(run string) Lineage {
	last := l.Last()
	l.Runs = slices.Clone(l.Runs)
	if last.Run == run {
		l.Runs = l.Runs[:len(l.Runs)-1]
	}
	l.Runs = append(l.Runs, Mark{run, last.Number + 1})
	if len(l.Runs) > maxRuns {
		l.Forgotten = l.Runs[0].Number
		l.Runs = l.Runs[1:]
	}
	return l
}

// After returns the lineage of a host that has learned from the mark lost that it was restored. It has all
// earlier marks, so that other peers do not report the same restore again.
func (l Lineage) After(lost Mark) Lineage {
	return Lineage{Forgotten: max(l.Last().Number, lost.Number) + unseenMarks}
}
