package diag

import (
	"fmt"
	"time"
)

// The codes of vipd detect.
const (
	CodeDetectTooShort  Code = "detect_too_short"
	CodeDetectForgotten Code = "detect_forgotten"
)

var _ = declare(
	Entry{Code: CodeDetectTooShort, Meaning: "`vipd detect` refuses a value that the network cannot carry"},
	Entry{Code: CodeDetectForgotten, Meaning: "the leader lost a change of `detect` in a downgrade"},
)

// DetectTooShort says that the network cannot carry a value of detect. least is the shortest that it can.
func DetectTooShort(detect time.Duration, member string, roundTrip, least time.Duration) Diagnostic {
	return Diagnostic{
		Code: CodeDetectTooShort, Severity: Warning, Subject: member,
		Text: fmt.Sprintf("detect %s is too short for this network: a round trip to %s takes %s", detect, member, roundTrip),
		Hint: fmt.Sprintf("give at least %s; `vipd doctor --watch 10m` recommends a value", least),
	}
}

// DetectForgotten says that a leader of an earlier release has lost a change of detect in a downgrade.
func DetectForgotten() Diagnostic {
	return Diagnostic{
		Code: CodeDetectForgotten, Severity: Warning,
		Text: "the leader has lost the last change of detect in a downgrade",
		Hint: "upgrade the leader, and repeat the command",
	}
}
