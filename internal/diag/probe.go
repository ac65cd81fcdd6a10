package diag

// CodeProbeWithoutRequest is the code about the probes of load balancers.
var CodeProbeWithoutRequest = declare("probe_without_request",
	"a load balancer uses a TCP probe, which succeeds on every host")

// ProbeWithoutRequest says that a load balancer cannot tell the holder from a standby.
func ProbeWithoutRequest(sender string) Diagnostic {
	return Diagnostic{
		CodeProbeWithoutRequest, Warning, "",
		sender + " keeps connecting to probe.listen without a request: a TCP probe succeeds on every host, " +
			"so clients are also sent to hosts that cannot serve them",
		"change the protocol of the load balancer's health probe to HTTP",
	}
}
