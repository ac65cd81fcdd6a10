package diag

import (
	"cmp"
	"fmt"
	"net/netip"
)

// The codes that only commands such as vipd check and vipd doctor report. Durations are passed as text.
var (
	CodeStopTimeoutShort = declare("stop_timeout_short",
		"a planned stop may take longer than `vipd.service` allows")
	CodeProbePortUnprivileged = declare("probe_port_unprivileged",
		"any user could listen on the port of `probe.listen`")
	CodeWatchdogShort = declare("watchdog_timeout_short",
		"the watchdog may reset a host whose service keeps to its timeouts")
	CodeNoMachineID = declare("no_machine_id",
		"this host cannot be told from its clones")
	CodeVIPPrefixWide = declare("vip_prefix_wide",
		"a VIP's prefix is wider than the host's subnet")
	CodeWitnessSlow = declare("witness_slow",
		"a write to the witness's store takes too long for `detect`")
)

// StopTimeoutShort says that systemd may not wait for the longest graceful stop that a file allows.
func StopTimeoutShort(file, longest, allowed string) Diagnostic {
	return Diagnostic{
		Code: CodeStopTimeoutShort, Severity: Warning,
		Text: fmt.Sprintf("%s: a planned stop may take %s, and vipd.service allows %s", file, longest, allowed),
		Hint: "give the unit a longer TimeoutStopSec",
	}
}

// ProbePortUnprivileged says that the port for load balancers is not below the first that any user may listen on.
func ProbePortUnprivileged(file string, port, first uint16) Diagnostic {
	return Diagnostic{
		Code: CodeProbePortUnprivileged, Severity: Warning,
		Text: fmt.Sprintf("%s: while vipd is stopped, any user of the host can answer load balancers on port %d", file, port),
		Hint: fmt.Sprintf("use a port below %d for probe.listen", first),
	}
}

// WatchdogShort says that a start and a stop may outlast the watchdog's timeout. keys name the timeouts that count.
func WatchdogShort(file, start, stop, timeout, keys string) Diagnostic {
	return Diagnostic{
		Code: CodeWatchdogShort, Severity: Warning,
		Text: fmt.Sprintf("%s: the service may take %s to finish a start and %s to stop, "+
			"and the watchdog resets this host %s after a lost lease", file, start, stop, timeout),
		Hint: "raise fencing.watchdog_timeout above the usual time of the slowest start and the whole stop, " +
			"and lower " + keys + " to fit into it",
	}
}

// NoMachineID says that this host has nothing by which a clone of its disk could be recognized.
func NoMachineID(text, hint string) Diagnostic {
	return Diagnostic{Code: CodeNoMachineID, Severity: Warning, Text: text, Hint: hint}
}

// VIPPrefixWide says that a VIP's prefix covers more than own, the host's subnet on that interface.
func VIPPrefixWide(vip netip.Prefix, link string, own netip.Prefix) Diagnostic {
	return Diagnostic{
		Code: CodeVIPPrefixWide, Severity: Warning, Subject: vip.Addr().String(),
		Text: fmt.Sprintf("while this host holds %s, it looks for all of %s on %s itself, where its own network is %s: "+
			"hosts behind a router, the peers among them, are out of reach then", vip.Addr(), vip.Masked(), link, own),
		Hint: "write " + vip.Addr().String() + ", or the prefix length of the host's own address",
	}
}

// VIPPrefixCoversMember is [VIPPrefixWide] on a host that reaches a member in that prefix through a router.
func VIPPrefixCoversMember(host string, vip netip.Prefix, member string) Diagnostic {
	d := VIPPrefixWide(vip, "", vip)
	d.Subject = host
	d.Text = fmt.Sprintf("%s may lose its route to %s once it holds %s, whose prefix is wider than its subnet", host, member, vip)
	return d
}

// StoreUnusable says how a test of the witness's store has failed on this host, self. The hint may be empty.
func StoreUnusable(self, text, hint string) Diagnostic {
	hint = cmp.Or(hint, "check the network path from this host to the store")
	return Diagnostic{Code: CodeWitnessUnusable, Severity: Warning, Subject: self, Text: text, Hint: hint}
}

// StoreSlow says that the lease would expire before the witness has renewed it. enough is a detect that suffices.
func StoreSlow(url, write, outage, enough string) Diagnostic {
	return Diagnostic{
		Code: CodeWitnessSlow, Severity: Warning,
		Text: fmt.Sprintf("a write to %s takes up to %s, so the loss of the standby takes the VIP down for up to %s",
			url, write, outage),
		Hint: "use a store closer to the hosts, or run `vipd detect " + enough + "`; or accept this short, rare outage",
	}
}
