package services

import "testing"

func TestAddedUnitAwaitsItsStartOnAHolderOnly(t *testing.T) {
	simulate(t, func(f *fixture) {
		want := func(awaits bool, when string) {
			f.Helper()
			if f.m.AwaitsStart() != awaits {
				f.Errorf("%s: want %t", when, awaits)
			}
		}
		if err := f.m.Start(f.Context()); err != nil {
			f.Fatal(err)
		}
		want(false, "after the start")
		f.set("a", "b", "c")
		want(true, "after a reload")
		if err := f.m.Stop(f.Context()); err != nil {
			f.Fatal(err)
		}
		want(false, "on a standby")
		if f.Break("b", true); f.m.Start(f.Context()) == nil {
			f.Fatal("a broken unit starts")
		}
		want(false, "after an earlier unit has failed to start")
	})
}
