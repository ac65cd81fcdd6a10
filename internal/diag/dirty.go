package diag

import "strings"

// The codes for a host that may run the service.
var (
	CodeResourceNotStopped = declare("resource_not_stopped",
		"a failed stop on a host keeps the other hosts from starting the service")
	CodeStopHookMissing = declare("stop_hook_missing",
		"a hook starts a service that must run once, and "+
			"[no hook stops it](service-rules.md#what-a-proof-covers) in some state")
)

// NoStopHook is the failure of a stop for which the file has no hook.
func NoStopHook(state string) string {
	return "a hook has started the service, and none stops it in the state " + state
}

// StopHooksMissing says that the file lacks the hooks for some states. fences says that the group has fencing.
func StopHooksMissing(states []string, fences bool) Diagnostic {
	return Diagnostic{
		CodeStopHookMissing, Warning, "", "no hook stops what hooks.master starts" + unproved(states, fences),
		"add hooks." + strings.ToLower(strings.Join(states, " and hooks.")) + "; /bin/true will do if hooks.master starts nothing",
	}
}

// StopHooksRemoved is [StopHooksMissing] for a service that a hook of an earlier file has started.
func StopHooksRemoved(host string, states []string, fences bool) Diagnostic {
	return Diagnostic{
		CodeStopHookMissing, Warning, host, "a hook has started the service on " + host + ", and none stops it" + unproved(states, fences),
		"put the hook back and reload; remove it only after `vipd pause` has stopped the service there",
	}
}

func unproved(states []string, fences bool) string {
	next := "no other host starts the service"
	if fences {
		next = "is fenced"
	}
	return " in the state " + strings.Join(states, " or ") + ", so the holder cannot prove its stop there, and " + next
}

// confirmation is the way out of each wait for proof.
func confirmation(host string) string { return "`vipd confirm-stopped " + host + "`" }

func stopByHand(host string) string {
	return "stop the service there by hand, or power " + host + " off; if vipd cannot see that, run " + confirmation(host)
}

// ResourceNotStopped says that a stop has failed on a host.
func ResourceNotStopped(host, failure string, fences bool) Diagnostic {
	next := "no other host starts the services"
	if fences {
		next = "it is to be fenced"
	}
	failure = withHint(Diagnostic{}, failure).Text
	return Diagnostic{CodeResourceNotStopped, Critical, host, "a resource may still run on " + host + ", so " + next + ": " + failure, stopByHand(host)}
}

// ResourceKeepsMember refuses to let a dirty host leave the cluster, which it could no longer give proof.
func ResourceKeepsMember(host, why string) error {
	d := ResourceNotStopped(host, why, false)
	d.Text = host + " must stay a member while a resource may still run there: " + withHint(Diagnostic{}, why).Text
	return d.Err()
}

// ServiceAwaitsResources says that the holder cannot start the service before these hosts are known to be clean.
func ServiceAwaitsResources(holder string, hosts []string) Diagnostic {
	return Diagnostic{
		CodeServiceStarting, Warning, holder, holder + " waits to start the service, because a resource may still run on " + strings.Join(hosts, " and "),
		stopByHand(hosts[0]),
	}
}

// Awaits completes "the leader does not hold:" or "it holds, but". why may be empty.
func Awaits(hosts []string, why string) string {
	text := "its services wait for " + strings.Join(hosts, " and ") + ", where "
	switch why {
	case "":
		why = "a resource may still run"
	case InAnotherGroup:
		return text + why + hintStart + "give all hosts the same file, and run `vipd reload` on each)"
	}
	return text + withHint(Diagnostic{}, why).Text + hintStart + stopByHand(hosts[0]) + ")"
}

// AwaitsWatchdogs completes "the leader does not hold:" while it waits for hosts to stop or be reset.
func AwaitsWatchdogs(hosts []string) string {
	return "it waits for the watchdog of " + strings.Join(hosts, " and ") + hintStart + watchdogHint + ")"
}

const watchdogHint = "the service starts by itself, after a little more than twice the timeout of that host's watchdog"

// ServiceAwaitsWatchdogs is [ServiceAwaitsResources] for a wait that ends by itself.
func ServiceAwaitsWatchdogs(holder string, hosts []string) Diagnostic {
	d := ServiceAwaitsResources(holder, hosts)
	d.Hint = watchdogHint
	return d
}

// InAnotherGroup is the argument of [Awaits] for a host that runs a resource under the lease of another group.
const InAnotherGroup = "one of them belongs to another group"

// BeingFenced completes "the leader does not hold:" while a fence runs, which takes long with a dead device.
func BeingFenced(host string) string {
	return "the previous holder is being fenced" + hintStart + "if its fence device is dead, " + confirmOff(host) + ")"
}

func confirmOff(host string) string {
	return "make sure that " + host + " is off or has stopped all of the service, and run " + confirmation(host)
}

// Unfenceable returns why a host could not be fenced, with the way out.
func Unfenceable(host, why string) string {
	d := withHint(Diagnostic{}, why)
	if d.Hint != "" {
		d.Hint += "; or "
	}
	return d.Text + hintStart + d.Hint + confirmOff(host) + ")"
}
