package diag

import (
	"strings"
	"time"
)

// The codes about a witness in an object store.
var (
	CodeWitnessLost = declare("witness_lost",
		"the [witness's](witness.md#failures) object was deleted or rolled back")
	CodeWitnessUnusable = declare("witness_unusable", // the subject is the member that cannot use it
		"a member cannot use the witness's store")
	CodeWitnessNeeded = declare("witness_needed",
		"this host holds only with the witness's vote")
	CodeWitnessNotAdded = declare("witness_not_added",
		"the configured witness cannot be added")
)

// WitnessLost says that the witness at url must be replaced. needed says that there is no quorum without it.
func WitnessLost(url string, needed bool) Diagnostic {
	replace := "run `vipd witness remove` and `vipd witness add " + word(url) + "`"
	if needed {
		return Diagnostic{
			CodeWitnessLost, Critical, "",
			"THE WITNESS IS LOST, and too few other hosts answer: nobody can hold the VIPs until another host is back",
			"then " + replace,
		}
	}
	return Diagnostic{CodeWitnessLost, Warning, "", "THE WITNESS IS LOST: its object was deleted or rolled back", "while all hosts are up, " + replace}
}

// WitnessUnusable says why this host, self, cannot use the store. needed is as for [WitnessLost].
func WitnessUnusable(self, why string, needed bool) Diagnostic {
	if needed {
		return caused(CodeWitnessUnusable, self,
			"this host can't use the store of the witness, and too few other hosts answer: nobody can hold the VIPs until one of the two is fixed",
			why).CriticalIf(true)
	}
	return caused(CodeWitnessUnusable, self,
		"this host can't use the store of the witness: the VIPs stay where they are, but if another host is lost now, nobody may hold them",
		why)
}

// WitnessUnusableFor says why another member cannot use the store.
func WitnessUnusableFor(member, why string) Diagnostic {
	return caused(CodeWitnessUnusable, member, member+" can't use the store of the witness: if another host is lost, "+member+" may not hold the VIPs", why)
}

// WitnessNeeded says since when this host's lease has depended on the store.
func WitnessNeeded(since time.Time) Diagnostic {
	return Diagnostic{
		CodeWitnessNeeded, Warning, "",
		"since " + since.Format(time.DateTime) +
			" this host holds with the vote of the witness: if the store is lost as well, nobody holds the VIPs",
		"bring the other host back",
	}
}

// WitnessNotAdded says why the witness in the configuration cannot be added.
func WitnessNotAdded(why, hint string) Diagnostic {
	return Diagnostic{CodeWitnessNotAdded, Warning, "", "the configured witness can't be added yet: " + why, hint}
}

// CodeWitnessIgnored is the code of [WitnessIgnored].
var CodeWitnessIgnored = declare("witness_ignored",
	"`witness.url` names another store or pair mode than the cluster has, or a pair that a third host has ended")

// PairEnded says that a file's witness.url names the mode of a pair, although a third host has ended the pair.
func PairEnded(file, written string) Diagnostic {
	return Diagnostic{
		Code: CodeWitnessIgnored, Severity: Warning,
		Text: "witness.url is " + written + " in " + file + ", but a third host has ended the pair",
		Hint: "remove the key witness from the files, and run `vipd reload --all`",
	}
}

// WitnessIgnored says that a file's witness.url is not in effect, and which commands would apply it.
func WitnessIgnored(file, written, actual string, commands ...string) Diagnostic {
	return Diagnostic{
		Code: CodeWitnessIgnored, Severity: Warning,
		Text: "witness.url is " + written + " in " + file + ", but the cluster has " + actual,
		Hint: "run `" + strings.Join(commands, "` and then `") + "` to apply it; " +
			"or correct or remove the key, and run `vipd reload`",
	}
}
