package datadir

import (
	"fmt"
	"testing"
)

func renew(l Lineage, run string, times int) Lineage {
	for range times {
		l = l.Renewed(run)
	}
	return l
}

func TestLineageLacksTheMarksAfterItsBackup(t *testing.T) {
	for name, backup := range map[string]Lineage{"no lineage": {}, "same run": renew(Lineage{}, "a", 3), "earlier run": renew(Lineage{}, "0", 3)} {
		later := renew(backup, "a", 2)
		if !later.Has(backup.Last()) || !later.Has(later.Last()) || !renew(later, "b", 1).Has(later.Last()) {
			t.Errorf("%s: %v lacks one of its own marks", name, later)
		}
		for _, restored := range []Lineage{backup, renew(backup, "b", 1), renew(renew(backup, "b", 50), "c", 50)} {
			if restored.Has(later.Last()) {
				t.Errorf("%s: %v has %v", name, restored, later.Last())
			}
		}
	}
}

func TestLineageReportsEachRestoreOnce(t *testing.T) {
	backup := renew(Lineage{}, "a", 3)
	seen, seenLater := renew(backup, "a", 2).Last(), renew(backup, "b", 90).Last()
	after := backup.After(seen).Renewed("c")
	if !after.Has(seen) || !after.Has(seenLater) {
		t.Errorf("%v lacks a mark from before the restore", after)
	}
	if backup.Has(after.Last()) {
		t.Error("a second restore of the same backup goes unnoticed")
	}
}

func TestLineageIsBoundedAndKeepsItsOldMarks(t *testing.T) {
	l := renew(Lineage{}, "first", 2)
	first := l.Last()
	for i := range 3 * maxRuns {
		l = l.Renewed(fmt.Sprint(i))
	}
	if len(l.Runs) != maxRuns || !l.Has(first) {
		t.Errorf("%d runs; has the first mark: %t", len(l.Runs), l.Has(first))
	}
}
