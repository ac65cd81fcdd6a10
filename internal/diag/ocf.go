package diag

// The codes for OCF resources. The codes of units apply to them too.
const (
	CodeResourceDegraded Code = "resource_degraded"
	CodeResourceInvalid  Code = "resource_invalid"
)

var _ = declare(
	Entry{Code: CodeResourceDegraded, Meaning: "an OCF resource runs degraded"},
	Entry{Code: CodeResourceInvalid, Meaning: "an OCF agent's `validate-all` fails"},
)

// ResourceDegraded says that the monitor of a resource expects it to fail.
func ResourceDegraded(name, why string) Diagnostic {
	return Diagnostic{CodeResourceDegraded, Warning, name, name + ": " + why, "fix it before it fails, or move the VIP with `vipd transfer`"}
}

// ResourceInvalid says that an agent does not accept its parameters or this host.
func ResourceInvalid(name, why string) Diagnostic {
	return Diagnostic{CodeResourceInvalid, Warning, name, name + ": " + why, "correct params, unless it lacks something that only the holder has"}
}
