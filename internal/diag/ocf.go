package diag

// The codes for OCF resources. The codes of units apply to them too.
var (
	CodeResourceDegraded = declare("resource_degraded",
		"an OCF resource runs degraded")
	CodeResourceInvalid = declare("resource_invalid",
		"an OCF agent's `validate-all` fails")
)

// ResourceDegraded says that the monitor of a resource expects it to fail.
func ResourceDegraded(name, why string) Diagnostic {
	return Diagnostic{CodeResourceDegraded, Warning, name, name + ": " + why, "fix it before it fails, or move the VIP with `vipd transfer`"}
}

// ResourceInvalid says that an agent does not accept its parameters or this host.
func ResourceInvalid(name, why string) Diagnostic {
	return Diagnostic{CodeResourceInvalid, Warning, name, name + ": " + why, "correct params, unless it lacks something that only the holder has"}
}
