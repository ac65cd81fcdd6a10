package diag

import (
	"fmt"
	"time"
)

// The codes of vipd detect.
var (
	CodeDetectTooShort = declare("detect_too_short",
		"`vipd detect` refuses a value that the network cannot carry")
	CodeDetectChanging = declare("detect_changing",
		"a change of `detect` waits for a member")
	CodeDetectIgnored = declare("detect_ignored",
		"the `detect` in the configuration is not the cluster's")
)

// DetectTooShort says that the network cannot carry a value of detect. least is the shortest that it can.
func DetectTooShort(detect time.Duration, member string, roundTrip, least time.Duration) Diagnostic {
	return Diagnostic{
		Code: CodeDetectTooShort, Severity: Warning, Subject: member,
		Text: fmt.Sprintf("detect %s is too short for this network: a round trip to %s takes %s", detect, member, roundTrip),
		Hint: fmt.Sprintf("give at least %s; `vipd doctor --watch 10m` recommends a value", least),
	}
}

// DetectChanging says that a change of detect is under way.
func DetectChanging(from, to time.Duration) Diagnostic {
	return Diagnostic{
		CodeDetectChanging, Warning, "", fmt.Sprintf("detect is being changed from %s to %s, which needs all hosts", from, to),
		fmt.Sprintf("`vipd detect %s` cancels that", from),
	}
}

// DetectIgnored says that the cluster uses another detect than the file has. Both are formatted as in the file.
func DetectIgnored(used, file, configured string) Diagnostic {
	return Diagnostic{
		CodeDetectIgnored, Warning, file, "the cluster uses detect " + used + ", and " + file + " has " + configured + ", which is ignored",
		"write `detect: " + used + "` and run `vipd reload`; or run `vipd detect " + configured + "`, which changes it on all hosts",
	}
}
