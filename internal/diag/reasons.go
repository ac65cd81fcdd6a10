package diag

// The codes beside the reason of a change of holder. They are stored, and a released code keeps its meaning. A
// stored reason may have no code.
const (
	ReasonFirstHolder       = "first_holder"
	ReasonHolderUnreachable = "holder_unreachable"
	ReasonQuorumRegained    = "quorum_regained"
	ReasonRegained          = "regained" // the holder lost the VIPs and regained them in the same term
	ReasonRestart           = "restart"  // `vipd restart` on the holder, which kept the VIPs
	ReasonOperator          = "operator"
	ReasonCloud             = "cloud"
	ReasonHolder            = "holder" // it was unhealthy or ineligible, or was preempted
	ReasonRecovery          = "recovery"
	ReasonUnknown           = "unknown"
)

// The codes beside a holder's own account of why it lost its lease.
const (
	LostNoQuorum     = "no_quorum"
	LostStalled      = "stalled"
	LostClockStopped = "clock_stopped" // the host was paused with its clock, which therefore missed the outage
	LostDiskHung     = "disk_hung"
	LostIneligible   = "ineligible"
)

// The reasons for downtime in which nothing has failed.
const (
	StartReason         = "the service was being started"
	ReloadRestartReason = "a reload restarted the service"
)
