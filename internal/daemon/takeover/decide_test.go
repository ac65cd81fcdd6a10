package takeover

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election/pair"
	"github.com/vipd/vipd/internal/daemon/fencer"
	"github.com/vipd/vipd/internal/diag"
)

var errTest = errors.New("a test's cause")

// crashed returns the facts of a healthy standby of the groups a and b whose peer has crashed.
func crashed(mode pair.Mode) facts {
	f := facts{
		Mode: mode, Peer: pair.Member{Name: "vm1"}, Silent: detect, Active: true, Lacks: []string{"a", "b"},
		detect: detect, canFence: true, resumedFor: secondChance,
	}
	for _, name := range f.Lacks {
		f.groups = append(f.groups, groupFacts{
			Name: name, Lacks: true, Healthy: true,
			wanted: true, peer: absent, network: reachable, weakest: reachable, intactFor: detect, releasedFor: handOverTime(detect),
		})
	}
	return f
}

type change func(*facts)

func inA(edit func(*groupFacts)) change    { return func(f *facts) { edit(&f.groups[0]) } }
func inB(edit func(*groupFacts)) change    { return func(f *facts) { edit(&f.groups[1]) } }
func inBoth(edit func(*groupFacts)) change { return all(inA(edit), inB(edit)) }

func all(changes ...change) change {
	return func(f *facts) {
		for _, c := range changes {
			c(f)
		}
	}
}

func sighted(s sighting) func(*groupFacts) { return func(g *groupFacts) { g.peer = s } }
func dueFor(d time.Duration) change        { return func(f *facts) { f.due = d } }
func unplugged(g *groupFacts)              { g.linkDown = errTest }
func unhealthy(g *groupFacts)              { g.Healthy = false }
func offered(g *groupFacts)                { g.offered = true }
func justReleased(g *groupFacts)           { g.releasedFor-- }
func justBack(g *groupFacts)               { g.intactFor-- }
func unwanted(g *groupFacts)               { g.wanted = false }
func holding(g *groupFacts)                { g.Holds = true }
func inContact(f *facts)                   { f.Silent = limit - 1 }
func unable(f *facts)                      { f.Unable = errTest }
func second(f *facts)                      { f.fence.Contest = &fencer.Contest{Agreed: true} }
func confirm(f *facts)                     { f.order = confirmed }
func start(f *facts)                       { f.order = started }
func suspended(f *facts)                   { f.Suspended = true }
func behind(f *facts)                      { f.Behind = true }
func idle(g *groupFacts)                   { g.idle = true }

func withNetwork(e evidence) func(*groupFacts) {
	return func(g *groupFacts) {
		g.network = e
		g.weakest = e
	}
}

func oneWay(f *facts) {
	f.Silent = 0
	f.OneWay = true
}

// brief says "wait" if the status says for what, and "soon" if a takeover is only delayed.
func (d decision) brief() string {
	word := []string{"stay", "take", "fence"}[d.action]
	if d.asksDevice {
		word = "ask"
	}
	switch {
	case d.blocked != nil:
		return word + ", blocked"
	case len(d.except) > 0:
		return fmt.Sprint(word, " except ", d.except)
	case d.asksDevice:
	case d.action == stay && d.waits.Code != "":
		return "wait"
	case d.action == stay && d.isDue:
		return "soon"
	}
	return word
}

func TestDecide(t *testing.T) {
	const blocked = "stay, blocked"
	for name, c := range map[string]struct {
		change                    change
		confirm, fence, available string
	}{
		"a crash":                        {all(), "wait", "fence", "take"},
		"contact":                        {inContact, "stay", "stay", "stay"},
		"a peer that restarts":           {func(f *facts) { f.Restarts = true }, "stay", "stay", "stay"},
		"nothing to gain":                {inBoth(unwanted), "stay", "stay", "stay"},
		"a discarded log":                {unable, blocked, blocked, blocked},
		"the same, and nothing lacks":    {all(unable, inBoth(unwanted), func(f *facts) { f.Lacks = nil }), "stay", "stay", "stay"},
		"a file against the mode":        {func(f *facts) { f.misfit = errTest }, "wait", blocked, blocked},
		"no agent":                       {func(f *facts) { f.canFence = false }, "wait", blocked, "take"},
		"no link":                        {inBoth(unplugged), blocked, blocked, blocked},
		"one link":                       {inA(unplugged), "wait", "fence", "take except [a]"},
		"a link that has just returned":  {all(inBoth(justBack), func(f *facts) { f.fence.Outage = detect }), "wait", "ask", "soon"},
		"a peer that serves":             {inBoth(sighted(seen)), "wait", "wait", "wait"},
		"a peer that serves one group":   {inA(sighted(seen)), "wait", "wait", "take except [a]"},
		"and perhaps the other":          {all(inA(sighted(seen)), inB(sighted(unchecked))), "wait", "wait", "wait"},
		"and this host the other":        {all(inA(sighted(seen)), inB(holding)), "wait", "wait", "wait"},
		"and this host soon the other":   {all(inA(sighted(seen)), inB(func(g *groupFacts) { g.Lacks = false })), "wait", "wait", "wait"},
		"a rival in one group":           {all(inA(sighted(seen)), inA(holding)), "wait", "fence", "take except [a]"},
		"too few probes":                 {inA(sighted(unsure)), "stay", "stay", "stay"},
		"no probes":                      {inBoth(sighted(unchecked)), "wait", "fence", "take"},
		"no evidence":                    {inBoth(withNetwork(unknown)), "wait", "fence", "take"},
		"fading evidence":                {inBoth(withNetwork(fading)), "wait", "soon", "soon"},
		"a silent gateway":               {all(inBoth(withNetwork(lost)), dueFor(detect-1)), "wait", "ask, blocked", "soon"},
		"the same for long":              {all(inBoth(withNetwork(lost)), dueFor(detect)), "wait", "ask, blocked", "take"},
		"one of two networks lost":       {inBoth(func(g *groupFacts) { g.weakest = lost }), "wait", "ask, blocked", "take"},
		"a start":                        {func(f *facts) { f.fence.Unmet = true }, "wait", "ask, blocked", "take"},
		"the second to fence":            {second, "wait", "ask", "take"},
		"proof":                          {all(second, func(f *facts) { f.proof = "off" }), "wait", "take", "take"},
		"suspended votes":                {suspended, blocked, "ask, blocked", "take"},
		"suspended votes, and proof":     {all(suspended, func(f *facts) { f.proof = "off" }), "wait", "take", "take"},
		"a clean shutdown":               {func(f *facts) { f.Parted = true }, "take", "take", "take"},
		"nothing to start":               {inBoth(idle), "wait", "ask", "take"},
		"one group to start":             {inA(idle), "wait", "fence", "take"},
		"the last resort":                {inBoth(unhealthy), "wait", "ask", "take"},
		"unhealthy, and an offer":        {all(inA(unhealthy), inBoth(offered)), "wait", "fence", "take except [a]"},
		"unhealthy, and just released":   {all(inA(unhealthy), inA(justReleased)), "wait", "fence", "take except [a]"},
		"healthy, and just released":     {inA(justReleased), "wait", "fence", "take except [a]"},
		"an unknown owner of the VIP":    {inA(func(g *groupFacts) { g.hasUnknownOwner = true }), "wait", "ask", "take"},
		"a restored log":                 {behind, "wait", "fence", "take"},
		"the same beside a running peer": {all(behind, oneWay), "wait", "wait", "wait"},
		"a confirmation":                 {all(confirm, second, inBoth(unhealthy), behind), "take", "take", "take"},
		"the same without a link":        {all(confirm, inBoth(unplugged)), blocked, blocked, blocked},
		"the same with a discarded log":  {all(confirm, unable), blocked, blocked, blocked},
		"the same with an answer":        {all(confirm, inB(sighted(seen))), blocked, blocked, blocked},
		"a start of the service":         {all(start, inBoth(idle)), "stay", "stay", "take"},
		"the same in contact":            {all(start, inContact), "stay", "stay", "stay"},
		"one way":                        {oneWay, "wait", "wait", "take"},
		"one way, and a holder":          {all(oneWay, inBoth(sighted(seen))), "wait", "wait", "wait"},
	} {
		for mode, want := range map[pair.Mode]string{pair.Confirm: c.confirm, pair.Fence: c.fence, pair.Available: c.available} {
			f := crashed(mode)
			c.change(&f)
			d := decide(f)
			if d.brief() != want || d.asksDevice && d.waits.Code == "" {
				t.Errorf("%s in the mode %s: %s (%+v), want %s", name, mode, d.brief(), d, want)
			}
			if strings.Contains(d.reason+d.waits.Text, "one direction") != f.OneWay {
				t.Errorf("%s in the mode %s: %+v", name, mode, d)
			}
			all(confirm, inBoth(sighted(absent)))(&f) // the operator has switched the peer off
			if strings.Contains(d.waits.Hint, "confirm-stopped") && decide(f).action != takeOver {
				t.Errorf("%s in the mode %s: the status offers a command that is refused: %s", name, mode, d.waits.Hint)
			}
		}
	}
}

func TestDecideOnlyWarnsAHostWithNothingToStart(t *testing.T) {
	for _, mode := range []pair.Mode{pair.Confirm, pair.Fence} {
		f := crashed(mode)
		inA(idle)(&f)
		withOne := decide(f).waits
		inB(idle)(&f)
		if withNone := decide(f).waits; withOne.Severity != diag.Critical || withNone.Severity != diag.Warning {
			t.Errorf("in the mode %s: %+v, and %+v", mode, withOne, withNone)
		}
	}
}

func TestForecastIgnoresThePresentRoleAndContact(t *testing.T) {
	f := crashed(pair.Fence)
	all(oneWay, second, inBoth(unwanted), inBoth(idle), inBoth(unhealthy), inBoth(sighted(seen)), inA(withNetwork(lost)))(&f)
	f.Restarts = true
	f.Lacks = nil
	if a, b := forecast(f, f.groups[0]), forecast(f, f.groups[1]); !errors.Is(a, errCutOff) || b != nil {
		t.Errorf("the forecasts are %v and %v", a, b)
	}
	unable(&f)
	if err := forecast(f, f.groups[1]); !errors.Is(err, errTest) {
		t.Errorf("the forecast is %v", err)
	}
}

func TestWouldFenceIgnoresWhatOnlyDelaysAFence(t *testing.T) {
	for name, c := range map[string]struct {
		change change
		want   bool
	}{
		"contact":           {inContact, true},
		"a recent outage":   {func(f *facts) { f.fence.Outage = detect }, true},
		"the second turn":   {second, true},
		"no agreed order":   {func(f *facts) { f.fence.Contest = &fencer.Contest{} }, false},
		"an unhealthy host": {inBoth(unhealthy), false},
	} {
		f := crashed(pair.Fence)
		all(inBoth(sighted(seen)), c.change)(&f)
		if got := wouldFence(f); got != c.want || f.groups[0].peer != seen {
			t.Errorf("%s: got %t, and the facts are now %+v", name, got, f.groups[0])
		}
	}
}

func TestWhyRelease(t *testing.T) {
	downFor := func(d time.Duration) change { return inA(func(g *groupFacts) { g.downFor = d }) }
	silentFor := func(d time.Duration) change { return func(f *facts) { f.Silent = d } }
	rival := func(more time.Duration) change {
		return func(f *facts) { f.groups[0].rivalFor = turn(*f, f.groups[0]) + more }
	}
	for name, c := range map[string]struct {
		change   change
		releases bool
	}{
		"a lost network":               {all(inA(withNetwork(lost)), downFor(time.Hour)), false},
		"no link":                      {all(inA(unplugged), downFor(detect/2), silentFor(detect*3/4)), true},
		"no link, and a running lease": {all(inA(unplugged), downFor(time.Hour), silentFor(detect*3/4-1)), false},
		"no link for a moment":         {all(inA(unplugged), downFor(detect/2-1)), false},
		"no link, and a crossover":     {all(inA(unplugged), downFor(time.Hour), silentFor(0)), false},
		"a rival":                      {rival(0), true},
		"a rival before its turn":      {rival(-1), false},
		"a rival in contact":           {all(rival(0), inContact), false},
		"a rival without a lease":      {all(rival(0), inA(func(g *groupFacts) { g.Holds = false })), false},
		"an offer":                     {inA(offered), false},
		"outranked, and an offer":      {all(inA(func(g *groupFacts) { g.outranked = true }), inA(offered)), true},
		"unhealthy":                    {inA(unhealthy), false},
		"unhealthy, and an offer":      {all(inA(unhealthy), inA(offered)), true},
		"the same in a frozen cluster": {all(inA(unhealthy), inA(offered), inA(func(g *groupFacts) { g.Frozen = true })), false},
	} {
		for _, mode := range pair.Modes() {
			f := crashed(mode)
			all(inA(holding), c.change)(&f)
			if why := whyRelease(f, f.groups[0]); (why != "") != (c.releases && mode == pair.Available) {
				t.Errorf("%s in the mode %s: %q", name, mode, why)
			}
		}
	}
}

func TestTurnsDifferAndEndWithinFiveDetects(t *testing.T) {
	turns := []time.Duration{0}
	for _, wasCutOff := range []bool{true, false} {
		for _, host := range []struct{ challenger, lower bool }{{true, false}, {true, true}, {false, false}} {
			f := facts{Lower: host.lower, detect: detect}
			own := turn(f, groupFacts{Challenger: host.challenger, wasCutOff: wasCutOff})
			if own <= slices.Max(turns)+probeInterval(detect) || own+probeInterval(detect) > 5*detect {
				t.Errorf("%+v, cut off: %t: the turn comes after %s, and those before after %s", host, wasCutOff, own, turns)
			}
			turns = append(turns, own)
		}
	}
}

func TestWhySuspendWithAHungDisk(t *testing.T) {
	for name, c := range map[string]struct {
		change             change
		confirm, available bool
	}{
		"a stuck switchover":    {all(), true, true},
		"beside a held group":   {inB(holding), false, true},
		"that is unhealthy too": {all(inB(holding), inB(unhealthy)), true, true},
		"a holder":              {inA(holding), false, false},
		"a finished one":        {inA(func(g *groupFacts) { g.PeerLeads = true }), false, false},
		"a working disk":        {func(f *facts) { f.DiskHangs = false }, false, false},
		"a silent peer":         {func(f *facts) { f.Silent = detect }, false, false},
		"once more":             {func(f *facts) { f.Active = false }, false, false},
	} {
		for mode, want := range map[pair.Mode]bool{pair.Confirm: c.confirm, pair.Available: c.available} {
			f := crashed(mode)
			f.DiskHangs = true
			f.groups[0].Keeps = true
			all(inContact, c.change)(&f)
			if (whySuspend(f) != "") != want {
				t.Errorf("%s in the mode %s: want %t", name, mode, want)
			}
		}
	}
}

func TestWhySuspendWhenClientsAreNotServed(t *testing.T) {
	unserved := func(g *groupFacts) { g.unserved = "no other machine answers on eth2" }
	for name, c := range map[string]struct {
		change   change
		suspends bool
	}{
		"in any group":              {inBoth(unserved), true},
		"in one of two":             {inA(unserved), false},
		"in a frozen one":           {all(inBoth(unserved), inB(func(g *groupFacts) { g.Frozen = true })), false},
		"just after it has resumed": {all(inBoth(unserved), func(f *facts) { f.resumedFor-- }), false},
		"while in contact":          {all(inBoth(unserved), inContact), false},
	} {
		for _, mode := range pair.Modes() {
			f := crashed(mode)
			all(inBoth(holding), c.change)(&f)
			if why := whySuspend(f); (why != "") != (c.suspends && mode == pair.Fence) {
				t.Errorf("%s in the mode %s: %q", name, mode, why)
			}
		}
	}
}

func TestMayResume(t *testing.T) {
	for name, c := range map[string]struct {
		change change
		want   bool
	}{
		"nobody has taken over":       {all(), true},
		"no probe can tell":           {inA(sighted(unchecked)), true},
		"the peer holds its own":      {inB(sighted(seen)), true},
		"the peer has taken over":     {inA(sighted(seen)), false},
		"too few probes":              {inA(sighted(unsure)), false},
		"none, as it could not serve": {all(inA(sighted(unsure)), inA(unwanted)), true},
		"the peer may still fence":    {func(f *facts) { f.forsakenFor-- }, false},
		"the disk still hangs":        {unable, false},
		"vipd has just started":       {func(f *facts) { f.Suspended = false }, false},
	} {
		for _, mode := range pair.Modes() {
			f := crashed(mode)
			f.Suspended = true
			f.forsakenFor = detect + fencePatience
			f.groups[0].Keeps = true
			c.change(&f)
			if got := mayResume(f); got != (c.want && mode != pair.Available) {
				t.Errorf("%s in the mode %s: %t", name, mode, got)
			}
		}
	}
}

func TestIntendsCountsOnlyAMissedOrPendingProbeAsUnanswered(t *testing.T) {
	missed := func(g *groupFacts) { g.missed = true }
	for name, c := range map[string]struct {
		change change
		want   bool
	}{
		"too few probes":                   {inBoth(sighted(unsure)), true},
		"a peer that answers":              {inBoth(sighted(seen)), false},
		"one that has missed a probe":      {all(inBoth(sighted(seen)), inBoth(missed)), true},
		"it answers, and no probe can say": {all(inA(sighted(seen)), inB(sighted(unchecked)), inB(missed)), false},
	} {
		f := crashed(pair.Available)
		all(inContact, c.change)(&f)
		before := f.groups[0].peer
		if intends(f) != c.want {
			t.Errorf("%s: want %t", name, c.want)
		}
		if f.groups[0].peer != before {
			t.Errorf("%s: the caller's facts have changed", name)
		}
	}
}

func TestDecideWaitsForThePeersIntentOnlyForAWhile(t *testing.T) {
	for due, want := range map[time.Duration]string{handOverTime(detect) - 1: "soon", handOverTime(detect): "take"} {
		f := crashed(pair.Available)
		f.peerIntends = true
		f.due = due
		if got := decide(f).brief(); got != want {
			t.Errorf("after %s: %s, want %s", due, got, want)
		}
	}
}

func TestMustBeQuiet(t *testing.T) {
	const probed = 450 * time.Millisecond
	cutOff := inA(withNetwork(lost))
	tookOver := all(inA(holding), inA(func(g *groupFacts) { g.quiet = true }))
	backFor := func(d time.Duration) change { return inA(func(g *groupFacts) { g.intactFor = d }) }
	for name, c := range map[string]struct {
		change change
		want   bool
	}{
		"a standby":                 {all(), false},
		"a standby that is cut off": {cutOff, true},
		"the same in contact":       {all(cutOff, inContact), false},
		"the same in another mode":  {all(cutOff, func(f *facts) { f.Mode = pair.Fence }), false},
		"a holder without a router": {all(cutOff, inA(holding)), false},
		"after the takeover":        {all(cutOff, tookOver), true},
		"once the peer has yielded": {all(cutOff, tookOver, inContact), false},
		"before it has":             {all(cutOff, tookOver, inContact, func(f *facts) { f.Theirs.Holds = []string{"a"} }), true},
		"before the next probe":     {all(tookOver, backFor(probed-1)), true},
		"after it":                  {all(tookOver, backFor(probed)), false},
		"beside a rival":            {all(tookOver, inA(func(g *groupFacts) { g.hasRival = true })), true},
	} {
		f := crashed(pair.Available)
		c.change(&f)
		if mustBeQuiet(f, f.groups[0]) != c.want {
			t.Errorf("%s: want %t", name, c.want)
		}
	}
}
