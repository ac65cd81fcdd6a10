package diag

// The codes for OCF resources. The codes of units apply to them too.
const (
	CodeResourceNotStopped Code = "resource_not_stopped"
	CodeResourceDegraded   Code = "resource_degraded"
	CodeResourceInvalid    Code = "resource_invalid"
)

var _ = declare(
	Entry{Code: CodeResourceNotStopped, Meaning: "an OCF resource did not stop on a member", HidesSubject: []Code{CodeServiceNotStopped}},
	Entry{Code: CodeResourceDegraded, Meaning: "an OCF resource runs degraded"},
	Entry{Code: CodeResourceInvalid, Meaning: "an OCF agent's `validate-all` fails"},
)

// ResourceNotStopped says that the stop of a resource has failed on a member. group is empty for the default group.
func ResourceNotStopped(member, group, failure string, fences bool) Diagnostic {
	command, next := "vipd confirm-stopped "+member, "no other host starts the services"
	if group != "" {
		command += " -g " + group
	}
	if fences {
		next = "another host fences it before it starts the services"
	}
	return Diagnostic{
		CodeResourceNotStopped, Critical, member, "a resource may still run on " + member + ", so " + next + ": " + failure,
		"stop the resource there by hand, or power " + member + " off; if vipd cannot see that, run `" + command + "`",
	}
}

// ResourceKeepsMember refuses to take a member out of the cluster, with the remedy of [ResourceNotStopped].
func ResourceKeepsMember(member, group, failure string) error {
	d := ResourceNotStopped(member, group, failure, false)
	d.Text = member + " must stay a member while a resource may still run there: " + failure
	return d.Err()
}

// ResourceDegraded says that the monitor of a resource expects it to fail.
func ResourceDegraded(name, why string) Diagnostic {
	return Diagnostic{CodeResourceDegraded, Warning, name, name + ": " + why, "fix it before it fails, or move the VIP with `vipd transfer`"}
}

// ResourceInvalid says that an agent does not accept its parameters or this host.
func ResourceInvalid(name, why string) Diagnostic {
	return Diagnostic{CodeResourceInvalid, Warning, name, name + ": " + why, "correct params, unless it lacks something that only the holder has"}
}
