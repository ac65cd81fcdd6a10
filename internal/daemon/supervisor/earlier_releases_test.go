package supervisor

import (
	"bytes"
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/vipd/vipd/election"
	"github.com/vipd/vipd/election/cluster"
	"github.com/vipd/vipd/internal/agent"
	"github.com/vipd/vipd/internal/fence/dirty"
	"github.com/vipd/vipd/internal/hostreport"
	"github.com/vipd/vipd/internal/services"
	"github.com/vipd/vipd/internal/services/ocf"
	"github.com/vipd/vipd/internal/services/ocf/ocftest"
)

// earlierConn makes the host at its other end a stand-in for release 0.4.0, which serves no path below /dirty. It
// redirects such a request to an unknown path of the same length.
type earlierConn struct{ net.Conn }

func (c earlierConn) Write(b []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(b, []byte("POST /dirty/"), []byte("POST /later/")))
}

// joinEarlierMember adds vm2 to the cluster, as a stand-in for a member of release 0.4.0.
func (r *rig) joinEarlierMember() *election.Node {
	r.t.Helper()
	node := r.runNode(vm2.Name, netip.MustParseAddrPort(vm2.Address))
	r.listener(vm2.Address).wrap = func(c net.Conn) net.Conn { return earlierConn{c} }
	token, _, err := r.Node.PKI.CreateToken(r.t.Context(), cluster.Use{TTL: time.Hour, Uses: 1})
	r.must(err)
	_, err = node.Joiner.Join(r.t.Context(), ownAddress.String(), token)
	r.must(err)
	time.Sleep(4 * detect)
	return node
}

// inheritFailedStop restarts the service with the OCF resource db, which the previous daemon could not stop.
func (r *rig) inheritFailedStop() {
	resources := new(ocftest.Host)
	r.must(resources.Save([]ocf.Record{{Resource: &ocf.Resource{Name: "db"}, Failure: "busy"}}))
	r.restartService(resources)
}

// restartService replaces the service with one that has these resource agents.
func (r *rig) restartService(resources *ocftest.Host) {
	c := r.Config
	c.OCF = resources
	r.Group = New(c)
	r.setHook(agent.Hook{})
}

// stopFailureOfVM1 returns the failed stop that a member finds in vm1's member record.
func stopFailureOfVM1(member *election.Node) string {
	for _, m := range member.Status().Members {
		if m.Name == "vm1" {
			return m.StopFailure
		}
	}
	return ""
}

func TestSurveyFindsAFailedStopInTheReadinessReportOfAnEarlierMember(t *testing.T) {
	withRig(t, withoutFencing(), func(r *rig) {
		earlier := r.joinEarlierMember().Status().ID
		var resources map[string]string
		var answersFrom time.Time
		r.Host.Fetch = func(_ context.Context, id string) (map[string]hostreport.Part, error) {
			if id != earlier || time.Now().Before(answersFrom) {
				return nil, errInjected
			}
			return map[string]hostreport.Part{"": {Resources: resources}}, nil
		}
		file := withoutFencing()
		file.Services = []services.Service{{Unit: "db", OCF: &ocf.Resource{Name: "db"}}}
		r.file.Store(file)
		r.restartService(new(ocftest.Host))
		r.Record().Report(agent.SetRun{Report: dirty.Report{Service: dirty.Stopped, Marked: true, Exclusive: true}})

		hosts, err := r.Record().Survey(r.t.Context(), nil)
		if err != nil || len(hosts) > 0 {
			r.t.Errorf("with an empty report: got %+v, %v", hosts, err)
		}
		resources = map[string]string{"db": "busy"}
		answersFrom = time.Now().Add(detect / 10) // a failed request must not count as an empty report
		hosts, err = r.Record().Survey(r.t.Context(), nil)
		r.must(err)
		if len(hosts) != 1 || hosts[0].ID != earlier || hosts[0].Finding != dirty.Failed {
			r.t.Errorf("with a failed stop: got %+v", hosts)
		}
	})
}

func TestFailedStopOfThePreviousDaemonStaysVisibleToAnEarlierMember(t *testing.T) {
	withRig(t, withoutFencing(), func(r *rig) {
		earlier := r.joinEarlierMember()
		r.inheritFailedStop()
		r.ReportCondition()
		time.Sleep(detect)
		if got := stopFailureOfVM1(earlier); !strings.HasPrefix(got, "ocf: ") || !strings.Contains(got, "busy") {
			r.t.Errorf("the earlier member reads %q", got)
		}
	})
}

func TestFlushWaitsUntilAnEarlierMemberCanSeeAFailedStop(t *testing.T) {
	withRig(t, withoutFencing(), func(r *rig) {
		earlier := r.joinEarlierMember()
		r.inheritFailedStop()
		time.AfterFunc(recordTimeout/2, r.ReportCondition)
		began := time.Now()
		r.Record().Flush(r.t.Context())
		if took := time.Since(began); took < recordTimeout/2 || took >= recordTimeout {
			r.t.Errorf("it took %s, and the report came after %s", took, recordTimeout/2)
		}
		time.Sleep(detect) // the member applies the entry after the leader
		if stopFailureOfVM1(earlier) == "" {
			r.t.Error("the earlier member reads no failure")
		}
	})
}

func TestFlushGivesUpIfAFailedStopIsNeverRecorded(t *testing.T) {
	withRig(t, withoutFencing(), func(r *rig) {
		r.inheritFailedStop()
		began := time.Now()
		r.Record().Flush(r.t.Context())
		if took := time.Since(began); took != recordTimeout {
			r.t.Errorf("it took %s, want %s", took, recordTimeout)
		}
	})
}

func TestFlushDoesNotWaitWithoutAFailedStop(t *testing.T) {
	withRig(t, withoutFencing(), func(r *rig) {
		began := time.Now()
		r.Record().Flush(r.t.Context())
		if took := time.Since(began); took != 0 {
			r.t.Errorf("it took %s", took)
		}
	})
}
