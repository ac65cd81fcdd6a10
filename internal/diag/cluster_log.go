package diag

// These complete "the leader does not hold:" and "it holds, but" while a start needs the cluster's log.
const (
	AwaitsLog = "it waits for the cluster's log, which says where the service may still run"
	CutOff    = "it cannot reach the cluster's leader"
)

// ServiceAwaitsLog says that the holder cannot start the service before the cluster has recorded that.
func ServiceAwaitsLog(holder string) Diagnostic {
	return Diagnostic{
		CodeServiceStarting, Warning, holder, holder + " waits for the cluster's log before it starts the service",
		"check that the cluster has a leader, and that " + holder + " reaches it",
	}
}
