// Package compat enforces what vipd promises to the users of a release: their programs keep working, and
// their stored data opens whole.
//
// The directory testdata has the data that each release wrote, see [Fixture] and [Restart]. Package surface keeps
// the list of public names, and `make verify STAGES=upgrade/upgrade` runs mixed clusters.
package compat

// The commits that count as released, the oldest first.
const (
	FirstRelease   = "bdfc99f" // 0.1.0
	SecondRelease  = "b6810c4" // 0.2.0
	ThirdRelease   = "1167dd2" // 0.3.0
	FourthRelease  = "b090464" // 0.4.0
	FifthRelease   = "7d6b0f7" // 0.5.0
	SixthRelease   = "ff67d76" // 0.6.0
	SeventhRelease = "12a00ac" // 0.7.0
	EighthRelease  = "8d201c5" // 0.8.0
	NinthRelease   = "3499bc3" // 0.9.0
)

// Releases returns all released commits, the oldest first.
func Releases() []string {
	return []string{
		FirstRelease, SecondRelease, ThirdRelease, FourthRelease, FifthRelease, SixthRelease, SeventhRelease, EighthRelease, NinthRelease,
	}
}

// RestartReleases returns the releases that have `vipd restart`, the oldest first.
func RestartReleases() []string { return Releases()[3:] }

// ServiceReleases returns the releases that store dirty records and service modes, the oldest first.
func ServiceReleases() []string { return Releases()[4:] }

// PairReleases returns the releases that have pairs and store the downtime, the oldest first.
func PairReleases() []string { return Releases()[5:] }
