// Package health runs health checks: the operator's scripts and built-in probes
// (HTTP, TCP, systemd unit, process, interface, file). It applies rise and fall
// thresholds and combines the results into a [Verdict]. Holder checks test the
// service, so they run only while the caller says that the service is running.
//
// A check fails at its timeout whatever the script does, and the script's
// process group is then killed. The result is not delayed by an unkillable
// process, by a process that keeps the script's output open, or by a probe that
// blocks on another program or on the kernel, such as a file on a dead NFS
// server. Runs of one command never overlap, and equal checks share them, also
// across Monitors; see [Shared]. Other checks do not wait for each other.
// Scripts die with this process (PR_SET_PDEATHSIG, prctl(2)).
//
// The caller decides how to act on a verdict. Call [Monitor.Run] from a single
// goroutine. [Monitor.Verdict] may be called from any goroutine.
package health
