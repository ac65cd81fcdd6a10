package diag

import (
	"errors"
	"strings"
)

// These complete "the leader does not hold:" and "it holds, but" while a start needs the cluster's log.
const (
	AwaitsLog = "it waits for the cluster's log, which says where the service may still run"
	CutOff    = "it cannot reach the cluster's leader"
)

// ErrCutOff is in the chain of each error whose text is [CutOff].
var ErrCutOff = errors.New(CutOff)

// ServiceAwaitsLog says that the holder cannot start the service before the cluster has recorded that.
func ServiceAwaitsLog(holder string) Diagnostic {
	return Diagnostic{
		CodeServiceStarting, Warning, holder, holder + " waits for the cluster's log before it starts the service",
		"check that the cluster has a leader, and that " + holder + " reaches it",
	}
}

// AwaitsAnswers takes the place of [AwaitsLog] while hosts have not answered the leader's question.
func AwaitsAnswers(hosts []string) string { return "it waits " + forAnswers(hosts) }

// ServiceAwaitsAnswers says that the holder cannot start the service before hosts have answered.
func ServiceAwaitsAnswers(holder string, hosts []string) Diagnostic {
	return Diagnostic{CodeServiceStarting, Warning, holder, holder + " waits " + forAnswers(hosts), ""}
}

func forAnswers(hosts []string) string {
	return "for " + strings.Join(hosts, " and ") + " to say whether the service still runs there"
}
