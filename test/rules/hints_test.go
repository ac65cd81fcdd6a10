package rules

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/vipd/vipd/test/tier"
)

// grave is what an operator can do that founds or ends a cluster, ends a member, or erases data. (To join does none of this: a
// host that is in a cluster stays there.)
var grave = regexp.MustCompile(`vipd (init|leave|remove|recover|rotate|release)\b( --help)?|[Ee]mpty (the|its|their) data director`)

type hint struct {
	text   string // a part of it
	where  string // the states in which it can appear
	obeyed string // the test that does what it says
}

// hints are all texts of the program that tell to do so. Each must be safe to obey wherever it can appear: no second cluster
// or holder may come of it, and no data be lost that the cluster still needs.
var hints = []hint{
	{
		"only if there is none yet, `vipd init` bootstraps one",
		"a new host; one that lost its data while all others were off",
		"TestASecondClusterAtTheAddressOfAMemberIsWarnedOf",
	},
	{
		"use `vipd init --force` only if you know that the reply is not from a host",
		"init, while another host answers for the address",
		"TestOthersWithTheAddressAreNamed",
	},
	{"vipd init --vip IP --service UNIT", "a host whose file is the unedited example", "TestSetupReplacesTheExampleOfThisOrAnEarlierRelease"},
	{"run `vipd init` on one host only", "init, while another host creates a cluster for the address", "TestOfSeveralInitsAtOnceOneSucceeds"},
	{"run the `vipd join` command again, or `vipd leave` to abandon the join", "init, after a join that was broken off", "TestAHostThatGivesAJoinUpMayJoinLater"},
	{"or reset this host with `vipd leave`", "a join or a recovery that was broken off; a member that was removed", "TestAHostThatGivesAJoinUpMayJoinLater"},
	{
		"`vipd leave` resets it; then it may join again",
		"a member that was removed, or that another host takes for such",
		"TestAMemberThatWasRemovedWhileItWasCutOffIsToldToLeaveAndCanThenJoinAgain",
	},
	{"`vipd leave` on the removed host resets it", "the same, when it asks or joins", "TestAMemberThatWasRemovedWhileItWasCutOffIsToldToLeaveAndCanThenJoinAgain"},
	{
		"if this host was removed from the cluster, `vipd leave` resets it",
		"a member, while a host of another cluster answers at the address of a member",
		"TestAMemberThatCannotLeaveForgetsNothing",
	},
	{"restore the old value, run `vipd leave`, and then change it", "a member whose node.address was changed", "TestAMemberMovesToAnotherAddress"},
	{"has the old address any more, run `vipd remove ", "the same, when the old address is gone", "TestAMemberWhoseAddressIsGoneJoinsAgain"},
	{"` on another member, empty the data directory here", "the same", "TestAMemberWhoseAddressIsGoneJoinsAgain"},
	{"run `vipd transfer` first, or `vipd leave` on it", "the holder shall be removed", "TestOperatorsSession"},
	{"` first, or `vipd leave` on it", "a member that leads a group shall be removed", "TestAMemberThatLeadsAGroupIsRemovedAfterATransfer"},
	{"to remove this host anyway, stop vipd here", "leave, on a host that nobody can take over from", "TestAHostGoesWithAGroupThatNobodyElseHas"},
	{
		"start vipd there, or `vipd remove` those that will not return",
		"the CA is being replaced and a member is off",
		"TestARotationThatWaitsForALostMemberEndsWithItsRemovalAndAnotherFollows",
	},
	{"start these hosts, or `vipd remove` those that are lost", "the same", "TestARotationThatWaitsForALostMemberEndsWithItsRemovalAndAnotherFollows"},
	{"`vipd remove` a host that is gone for good", "hosts have an address in different groups", "TestTheAddressesOfALostHostAreFreeAfterItsRemoval"},
	{"first, or `vipd remove %[1]s` if it is gone for good", "a reload moves an address while a member is down", "TestNoAddressMovesWhileAHostThatClaimsItIsDown"},
	{"start vipd there, or remove it with `vipd remove ", "detect is to change while a member is down", "TestAChangeOfDetectCompletesWhenALostHostIsRemoved"},
	{
		"if it is gone for good or was rolled back, run `vipd remove ",
		"the holder's rollback, while vipd does not answer on another member",
		"TestRollbackPausesTheOtherMembersOrNeedsThemRemoved",
	},
	{"run `vipd leave` here, write `detect: ", "a join that began before detect was changed", "TestOnlyAHostWithThePresentDetectJoins"},
	{"if that host or its disk may be compromised, run vipd rotate", "a member was removed", "TestAHostOfARetiredCAIsNotTrusted"},
	{"or before the last `vipd rotate`", "a join with an old token: no advice", "TestWhoHasBegunToJoinLosesThatWithTheToken"},
	{"one that was made before `vipd rotate`", "the same", "TestWhoHasBegunToJoinLosesThatWithTheToken"},
	{"if that one is gone for good: vipd release --socket", "two vipds of one host with the same address", "TestReleaseLeavesALiveDaemonAlone"},
	{"vipd release --socket PATH needs none", "release with a broken configuration", "TestReleaseKnowsWhatADeadDaemonHadBeforeItsFileWasEdited"},

	{"rejoin this host: stop vipd, empty the data directory", "files of the data directory are damaged", "TestAWipedHostJoinsAsANewMemberInPlaceOfItsOldSelf"},
	{
		"this host is a clone or its disk was moved",
		"a clone of a member; a member on another machine; all members on other machines",
		"TestCloneJoinsAsANewMemberBesideItsOriginal",
	},
	{
		"stop vipd, empty the data directory, start vipd, and run the join command",
		"data of a version before TLS, on one host or on all",
		"TestHostsThatAreAllOnOtherMachinesFormANewCluster",
	},
	{
		"if all hosts say this, start with `vipd init` on one of them",
		"the end of the two hints above",
		"TestHostsThatAreAllOnOtherMachinesFormANewCluster",
	},
	{"the disk of the one that wants to join was copied or set back", "a join with the id of a member", "TestACopyOfAFreshHostGetsAnIDOfItsOwn"},
	{"if they are two clusters, each has a holder", "a join by a member of another cluster", "TestTwoClustersBecomeOne"},
	{"if this one was removed, `vipd leave` resets it", "the end of the same hint", "TestTwoClustersBecomeOne"},
	{
		"stop vipd there at once, empty its data directory",
		"init on a member without data; a recovery whose lost members came back; a strange host at the address of a member",
		"TestASecondClusterAtTheAddressOfAMemberIsWarnedOf",
	},
	{"if it is an unrelated host, `vipd remove %s`", "the end of the same hint", "TestASecondClusterAtTheAddressOfAMemberIsWarnedOf"},
	{"to dissolve the cluster, stop vipd and empty the data directory", "the only member shall leave", "TestAFounderWhoseSecondHostWaitsIsNotTheLastMember"},
	{"if a `vipd recover` was interrupted, repeat it", "half of a recovery", "TestARecoveryThatWasBrokenOffIsRepeated"},
	{"recover on another host that is left", "a recovery on a host with a damaged log", "TestAMajorityThatHasLostItsDataIsReplaced"},
	{
		"stop vipd there, empty its data directory, and let it join after the recovery",
		"a recovery while another member answers",
		"TestAMajorityThatHasLostItsDataIsReplaced",
	},
	{
		"if none is left, stop vipd here, empty the data directory",
		"a recovery on a host without a vote",
		"TestTwoHostsThatFormTheirClusterSurviveTheLossOfTheFounder",
	},
	{
		"run `vipd recover` there",
		"a host that lost its data, in a cluster that forms itself and has no leader",
		"TestTwoHostsThatFormTheirClusterSurviveTheLossOfTheFounder",
	},
	{"then, on each other host:  empty its data directory", "after a recovery", "TestRecoverAfterTheMajorityIsLost"},
	{"vipd recover", "the command that recover shows", "TestRecoverAfterTheMajorityIsLost"},
}

func TestEachGraveHintIsObeyedByATest(t *testing.T) {
	tier.CI(t)
	tests, known := testNames(t), make([]bool, len(hints))
	for _, text := range graveTexts(t) {
		i := slices.IndexFunc(hints, func(h hint) bool { return strings.Contains(text, h.text) })
		if i < 0 {
			t.Errorf("the list of hints lacks %q: in which states can it appear, and which test obeys it there?", text)
			continue
		}
		known[i] = true
	}
	for i, h := range hints {
		if !known[i] {
			t.Errorf("no hint says %q any more", h.text)
		}
		if !tests[h.obeyed] {
			t.Errorf("%q: there is no %s", h.text, h.obeyed)
		}
	}
}

// graveTexts are the texts of the program that name what is grave, but for those of --help.
func graveTexts(t *testing.T) []string {
	t.Helper()
	var found []string
	walk(t, func(name string) {
		if strings.HasSuffix(name, "_test.go") || strings.HasPrefix(name, root+"/test/") {
			return
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if field, ok := n.(*ast.KeyValueExpr); ok {
				key, ok := field.Key.(*ast.Ident)
				return !ok || key.Name != "Long" && key.Name != "Example"
			}
			if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
				text, err := strconv.Unquote(l.Value)
				if err != nil {
					t.Fatal(err)
				}
				if slices.ContainsFunc(grave.FindAllString(text, -1), func(s string) bool { return !strings.HasSuffix(s, "--help") }) {
					found = append(found, text)
				}
			}
			return true
		})
	})
	return found
}

func testNames(t *testing.T) map[string]bool {
	t.Helper()
	names, declared := make(map[string]bool), regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	walk(t, func(name string) {
		if !strings.HasSuffix(name, "_test.go") {
			return
		}
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range declared.FindAllStringSubmatch(string(source), -1) {
			names[m[1]] = true
		}
	})
	return names
}

// walk calls f for each Go file.
func walk(t *testing.T, f func(name string)) {
	t.Helper()
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if name == filepath.Join(root, "vendor") {
			return fs.SkipDir
		}
		if err == nil && !entry.IsDir() && strings.HasSuffix(name, ".go") {
			f(name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
