# The runs under the race detector, for tools/test. All but "quick" give the property tests random seeds.
#
# The lab is left out: -race would instrument only its probers, which then starve the daemons.

simulator=./test/simulate

# Two threads that run the timers of one synctest bubble crash the race detector (golang/go#78156).
one_thread=(-exec 'env GOMAXPROCS=1')

# raced NAME ARGUMENT… is gotest under the race detector, which needs cgo.
raced() { CGO_ENABLED=1 gotest "race-$1" -race "${@:2}"; }

# packages PATTERN prints the packages whose test files have a line that matches.
packages() { grep -rlE --include '*_test.go' "$1" . | xargs dirname | sort -u; }

# without PACKAGE… removes packages from the list on stdin.
without() { grep -vxFf <(printf '%s\n' "$@"); }

# tests_in prints the tests in the files on stdin, each as a pattern.
tests_in() { xargs sed -nE 's/^func ((Test|Fuzz)[A-Za-z0-9_]*)\(.*/^\1$/p'; }

# race_units FLAG… runs the unit tests of all packages but the simulator and election.
race_units() {
	local bubbles plain
	mapfile -t bubbles < <(packages '"testing/synctest"|/grouptest"' | without $simulator ./election)
	mapfile -t plain < <(go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./... | sed "s|^$(go list -m)|.|" |
		without $simulator ./election "${bubbles[@]}")
	raced synctest "${one_thread[@]}" -p 3 "$@" "${bubbles[@]}"
	raced plain -p 3 "$@" "${plain[@]}"
}

# race_kernel runs the tests that need the tag integration.
race_kernel() {
	local tag='^//go:build integration$' dirs dir tests
	mapfile -t dirs < <(packages "$tag" | without ./docs ./test/{lab,attack,chaos})
	tests=$(for dir in "${dirs[@]}"; do grep -l "$tag" "$dir"/*_test.go; done | tests_in | paste -sd '|')
	raced kernel -tags integration "${one_thread[@]}" -p 3 -parallel 2 -run "$tests" "${dirs[@]}"
}

# The seeds that have once failed take minutes each under the race detector, so they have their own parts.
failed_seeds='^TestSeedsThatHaveFailed$'

# race_simulator PART runs every fourth test of the simulator, from that one on.
race_simulator() {
	local tests
	tests=$(printf '%s\n' $simulator/*_test.go | tests_in | sed -n "$1~4p" | paste -sd '|')
	raced "simulator-$1" "${one_thread[@]}" -run "$tests" -skip "$failed_seeds" $simulator
}

# race_seeds PART runs every sixth of those seeds, from that one on.
race_seeds() {
	local seeds
	seeds=$(sed -nE 's/^\t\{"([a-z]*)", ([0-9]+)\}.*/\1\2/p' $simulator/failed_seeds_test.go | sed -n "$1~6p" | paste -sd '|')
	raced "seeds-$1" "${one_thread[@]}" -run "$failed_seeds/^(${seeds:?})\$" $simulator
}

# side_by_side FUNCTION PART PART runs two parts at once, since each uses one thread.
side_by_side() {
	"$1" "$2" &
	"$1" "$3"
	wait $!
}

race() {
	local sample='^Test(AHolderThatIsStoppedHandsOver|AReloadWhileAGroupLetsGo|ATransferForLater|DrillsOfTwoHosts|LoadBalancersMaySend|TheHolderGoesOn)'
	sample+='|^Test.*(HandOver|Rotat|Outcome|Status)'
	case $1 in
	quick)
		RAPID_SEED=${RAPID_SEED:-1} race_units -short
		raced sample "${one_thread[@]}" -run "$sample" $simulator ./election
		;;
	unit) race_units -run . ;;
	election) raced election "${one_thread[@]}" -run . ./election ;;
	kernel) race_kernel ;;
	simulator-1) side_by_side race_simulator 1 2 ;;
	simulator-2) side_by_side race_simulator 3 4 ;;
	seeds-1) side_by_side race_seeds 1 2 ;;
	seeds-2) side_by_side race_seeds 3 4 ;;
	seeds-3) side_by_side race_seeds 5 6 ;;
	*) echo "tools/test has no suite race-$1: see tools/race.sh" >&2 && exit 2 ;;
	esac
}
