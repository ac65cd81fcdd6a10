package diag

import (
	"fmt"
	"strings"
)

// CodeFenceUnavailable is the code of [FenceUnavailable].
var CodeFenceUnavailable = declare("fence_unavailable",
	"a host has no [fencing](fencing.md) target, or its device fails the test")

// FenceUnavailable says that the fence agents of some members would fail against a host.
func FenceUnavailable(host string, members []string, why string) Diagnostic {
	return Diagnostic{
		Code: CodeFenceUnavailable, Severity: Warning, Subject: host,
		Text: fmt.Sprintf("%s cannot fence %s: %s", strings.Join(members, " and "), host, why),
		Hint: "check the device, its target and the password; `vipd reload` tests it again",
	}
}

// FenceTargetMissing is [FenceUnavailable] for members that have no target for the host.
func FenceTargetMissing(host string, members []string) Diagnostic {
	d := FenceUnavailable(host, members, "fencing.targets lacks it")
	d.Hint = "add " + host + " to fencing.targets on all hosts, and run `vipd reload`"
	return d
}

// CodeFencePending is the code of [FencePending].
var CodeFencePending = declare("fence_pending",
	"a [requested fence](service-rules.md#a-fence-without-a-result) may still take effect")

// FencePending says that the outcome of a member's fence of a host is unknown.
func FencePending(host, by string) Diagnostic {
	return Diagnostic{
		Code: CodeFencePending, Severity: Warning, Subject: host,
		Text: host + " may still be switched off: " + by + " has requested its fence, and the outcome is unknown",
		Hint: "nothing starts there until the device reports it as off, or the agent's time limit has passed",
	}
}

// MayBeFenced is why such a host starts nothing.
func MayBeFenced(by string) string {
	return "a fence that " + by + " has requested may still switch it off"
}
