package control

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vipd/vipd/hooks"
	"github.com/vipd/vipd/internal/cloud"
	"github.com/vipd/vipd/internal/diag"
)

// Scrape holds the values behind one group's metrics on this host.
type Scrape struct {
	Status                // this host's local view; no other host is queried
	Term    uint64        // of the election
	Rivals  bool          // address conflict: another host answers for the VIPs that this host holds
	Disk    bool          // the disk fails or hangs
	Scarce  bool          // the host is running out of disk space, inodes, file descriptors or conntrack entries
	Pending bool          // the configuration file has unapplied changes
	Relay   bool          // the relay is enabled
	Scripts []hooks.Tally // the configured hooks
	Changes Changes       // seen by this host since the daemon started
	Unheld  time.Duration // total time without a holder
	Tokens  []Token       // that the cluster knows
	Figures Figures

	UnreachableFrom int // how many standbys report that the end-to-end check of the VIPs fails

	TotalDowntime *time.Duration // the total of the history; nil while this host does not know it
}

// RelayUsage describes the relay's table of established TCP connections.
type RelayUsage struct {
	Connections, Limit int
	Overflows          uint64 // packets whose connection did not fit
}

// Figures are the daemon's measurements. Counters start when the daemon does.
type Figures struct {
	Renewals  uint64        // of leases
	Lowest    time.Duration // minimum remaining lease time in the last minute; negative if there was no lease
	Late      time.Duration // maximum timer wake-up delay in the last minute
	Dropped   uint64        // packets dropped by the gate since it was armed
	Announced uint64        // VIP announcements sent
	Mended    int           // changes by other programs that were reverted
	Writes    Writes
	Relay     RelayUsage
	Cloud     *cloud.Counts // nil without the key cloud
	// RoundTrips is the duration of the last RPC to each member, by ID. Only a
	// leader has it.
	RoundTrips map[string]time.Duration
}

// Writes holds statistics on completed writes to the data directory.
type Writes struct {
	Ended int
	Took  time.Duration // total duration
	Hangs int           // writes that timed out
}

// Changes counts changes of holder by cause.
type Changes struct {
	Operator int `json:"operator"` // an operator asked for the hand-over, or stopped the holder
	Cloud    int `json:"cloud"`    // the cloud was about to interrupt the holder
	Holder   int `json:"holder"`   // the holder was unhealthy, or was preempted
	Loss     int `json:"loss"`     // the holder failed
}

// metric is one metric for Prometheus. Its name and its labels are stable.
type metric struct {
	name string
	kind string // gauge or counter
	help string
	read func(Scrape) []sample
}

type sample struct {
	value  float64
	labels []string // alternating names and values
}

// hostMetrics returns the metrics about this host.
func hostMetrics() []metric {
	return []metric{
		{"vipd_build_info", "gauge", "Always 1; the label is the version of the daemon.", func(s Scrape) []sample {
			return one(1, "version", s.Node.Version)
		}},
		{"vipd_state", "gauge", "1 for the state of this host, 0 for the other states.", states},
		{"vipd_detect_seconds", "gauge", "The failure detection time.", func(s Scrape) []sample { return one(seconds(s.Cluster.Detect)) }},
		{"vipd_lease_remaining_seconds", "gauge", "Time until this host's lease expires unless renewed; 0 without a lease.", func(s Scrape) []sample {
			return one(seconds(s.Lease.Remaining))
		}},
		{"vipd_lease_lowest_seconds", "gauge", "Lowest remaining time of this host's lease in the last minute.", lowest},
		{"vipd_lease_renewals_total", "counter", "How often a lease of this host was renewed.", func(s Scrape) []sample {
			return one(float64(s.Figures.Renewals))
		}},
		{"vipd_wakeup_delay_seconds", "gauge", "Longest timer delay of the daemon in the last minute.", func(s Scrape) []sample {
			return one(s.Figures.Late.Seconds())
		}},
		{"vipd_gate_armed", "gauge", "1 if the gate is in the kernel and works.", func(s Scrape) []sample { return is(s.Gate.Armed) }},
		{"vipd_gate_open", "gauge", "1 if the gate lets packets of the VIPs through.", func(s Scrape) []sample { return is(s.Gate.Open) }},
		{"vipd_gate_dropped_packets_total", "counter", "Packets that the gate has dropped.", func(s Scrape) []sample {
			return one(float64(s.Figures.Dropped))
		}},
		{"vipd_announcements_total", "counter", "How often this host has announced a VIP to its neighbours.", func(s Scrape) []sample {
			return one(float64(s.Figures.Announced))
		}},
		{"vipd_drift_mended_total", "counter", "Changes by other programs to the VIPs or the gate that vipd has reverted.", func(s Scrape) []sample {
			return one(float64(s.Figures.Mended))
		}},
		{"vipd_address_conflict", "gauge", "1 if another host answers for the VIPs that this host holds.", func(s Scrape) []sample {
			return is(s.Rivals)
		}},
		{"vipd_relay_ready", "gauge", "1 if this host holds the VIPs or knows the holder to relay packets to.", relayReady},
		{"vipd_relay_connections", "gauge", "Open TCP connections in the relay's table.", ofRelay(func(u RelayUsage) float64 { return float64(u.Connections) })},
		{"vipd_relay_connections_limit", "gauge", "Size of the relay's table.", ofRelay(func(u RelayUsage) float64 { return float64(u.Limit) })},
		{
			"vipd_relay_overflows_total", "counter", "Packets whose connection did not fit into the relay's table.",
			ofRelay(func(u RelayUsage) float64 { return float64(u.Overflows) }),
		},
		{"vipd_disk_trouble", "gauge", "1 if writes to the data directory fail, hang or were late.", func(s Scrape) []sample { return is(s.Disk) }},
		{"vipd_resources_low", "gauge", "1 if the host is running out of disk space, inodes, file descriptors or conntrack entries.", func(s Scrape) []sample {
			return is(s.Scarce)
		}},
		{"vipd_disk_writes_total", "counter", "Completed writes to the data directory.", func(s Scrape) []sample {
			return one(float64(s.Figures.Writes.Ended))
		}},
		{"vipd_disk_write_seconds_total", "counter", "Total duration of writes to the data directory.", func(s Scrape) []sample {
			return one(s.Figures.Writes.Took.Seconds())
		}},
		{"vipd_disk_hangs_total", "counter", "Writes to the data directory that did not complete in time.", func(s Scrape) []sample {
			return one(float64(s.Figures.Writes.Hangs))
		}},
		{"vipd_configuration_pending", "gauge", "1 if the configuration file has changes that are not applied.", func(s Scrape) []sample {
			return is(s.Pending)
		}},
		{"vipd_certificate_expiry_timestamp_seconds", "gauge", "When the certificate of this host expires.", certificate},
		{"vipd_warnings", "gauge", "How many warnings this host has.", func(s Scrape) []sample {
			return one(float64(len(diag.Sorted(slices.Concat(s.Diagnostics, s.localFindings())))))
		}},
		{"vipd_diagnostic", "gauge", "1 for each diagnostic that this host has without asking the leader.", diagnosticSamples},
		{"vipd_backoff_seconds", "gauge", "Time until this host tries again after a failure; 0 if it does not wait.", backoffLeft},
		{"vipd_unit_running", "gauge", "1 if the unit of services is active on this host.", unitsRunning},
		{"vipd_cloud_confirmed", "gauge", "1 if the cloud provider has confirmed its address; on the holder only.", cloudConfirmed},
		{"vipd_cloud_claims_total", "counter", "Claims that this host has sent to the cloud provider.", ofCloud(func(c cloud.Counts) int { return c.Claims })},
		{"vipd_cloud_failures_total", "counter", "Calls to the cloud provider that have failed.", ofCloud(func(c cloud.Counts) int { return c.Failures })},
		{
			"vipd_cloud_stolen_total", "counter", "How often the holder found a confirmed address pointing elsewhere.",
			ofCloud(func(c cloud.Counts) int { return c.Thefts }),
		},
		{"vipd_check_healthy", "gauge", "1 if the check succeeds.", checks(func(c Check) float64 { return number(c.Healthy) })},
		{"vipd_check_duration_seconds", "gauge", "How long the last run of the check took.", checks(func(c Check) float64 { return seconds(c.Took) })},
		{"vipd_check_failures", "gauge", "How many runs of the check have failed in a row.", checks(func(c Check) float64 { return float64(c.Failures) })},
		{"vipd_check_timeouts_total", "counter", "Runs of the check that timed out.", checks(func(c Check) float64 { return float64(c.Timeouts) })},
		{"vipd_hook_failed", "gauge", "1 if the last call of the script has failed.", scripts(func(h hooks.Tally) float64 { return number(h.Failed) })},
		{"vipd_hook_duration_seconds", "gauge", "How long the last call of the script took.", scripts(func(h hooks.Tally) float64 { return h.Took.Seconds() })},
		{"vipd_hook_calls_total", "counter", "Completed calls of the script.", scripts(func(h hooks.Tally) float64 { return float64(h.Calls) })},
		{"vipd_hook_failures_total", "counter", "Calls of the script that have failed.", scripts(func(h hooks.Tally) float64 { return float64(h.Failures) })},
		{"vipd_hook_timeouts_total", "counter", "Calls of the script that timed out.", scripts(func(h hooks.Tally) float64 { return float64(h.Timeouts) })},
	}
}

// clusterMetrics returns the metrics about the cluster as this host sees it.
// They also have the label "cluster". A host in no cluster exports none of
// them.
func clusterMetrics() []metric {
	return []metric{
		{"vipd_holder", "gauge", "1 if this host holds the VIPs; the label is its name.", unlessBare(func(s Scrape) []sample {
			return one(number(s.Holder != nil && s.Holder.Name == s.Node.Name), "member", s.Node.Name)
		})},
		{"vipd_service_up", "gauge", "1 if the holder checks pass; on the holder only.", serviceUp},
		{"vipd_vip_unreachable", "gauge", "How many standbys report that the VIPs do not answer from the holder.", unlessBare(func(s Scrape) []sample {
			return one(float64(s.UnreachableFrom))
		})},
		{"vipd_failover_ready", "gauge", "1 if a failover would work now; absent if this host cannot judge.", failoverReady},
		{"vipd_has_leader", "gauge", "1 if this host knows a leader.", func(s Scrape) []sample { return is(s.leader() != nil) }},
		{"vipd_term", "gauge", "The current election term.", func(s Scrape) []sample { return one(float64(s.Term)) }},
		{"vipd_voters_needed", "gauge", "How many voters a holder needs.", func(s Scrape) []sample { return one(float64(s.Cluster.Quorum.Needed)) }},
		{"vipd_voters_reachable", "gauge", "How many voters the leader reaches, itself included; on the leader only.", reachable},
		{"vipd_pair_info", "gauge", "Always 1 in a pair; the label is its mode.", pairInfo},
		{"vipd_witness_degraded", "gauge", "1 while this host needs the vote of the witness in a store.", witness(func(w Witness) float64 {
			return number(w.State == WitnessDegraded)
		})},
		{"vipd_witness_since_timestamp_seconds", "gauge", "When this host entered its current witness state, degraded or normal.", witness(func(w Witness) float64 {
			return float64(w.Since.Unix())
		})},
		{"vipd_witness_silence_seconds", "gauge", "Time since the witness's store last answered this host.", witnessSilence},
		{"vipd_witness_write_seconds", "gauge", "99th percentile of the duration of this host's recent writes to the witness.", witness(func(w Witness) float64 {
			return seconds(w.Write)
		})},
		{"vipd_witness_writes_total", "counter", "Writes of all members to the witness.", witness(func(w Witness) float64 { return float64(w.Counter) })},
		{"vipd_witness_lost", "gauge", "1 if the object of the witness was deleted or rolled back.", witness(func(w Witness) float64 { return number(w.Lost) })},
		{"vipd_member_info", "gauge", "Always 1; the labels are a member and its version.", members(func(m Member) []sample {
			if m.Store != "" {
				return nil
			}
			return one(1, "member", m.Name, "version", m.Version)
		})},
		{"vipd_member_healthy", "gauge", "1 if the member is healthy and reachable; only for members that this host is in contact with.", memberHealth},
		{"vipd_member_addresses_differ", "gauge", "1 if the configuration of the member has different VIPs than the leader's.", func(s Scrape) []sample {
			return members(func(m Member) []sample {
				if !m.reportsAddresses() || s.leader() == nil {
					return nil
				}
				return one(number(s.reports(m.Name, diag.CodeVIPsDiffer)), "member", m.Name)
			})(s)
		}},
		{"vipd_member_silence_seconds", "gauge", "Time since the last contact with the member; " +
			"a follower has contact only with the leader.", members(func(m Member) []sample {
			if m.Self || m.Contact == nil || m.Store != "" {
				return nil
			}
			return one(seconds(*m.Contact), "member", m.Name)
		})},
		{"vipd_member_round_trip_seconds", "gauge", "How long the last call took that the member acknowledged; on the leader only.", roundTrips},
		{"vipd_token_expiry_timestamp_seconds", "gauge", "When a join token expires.", tokens},
		{"vipd_holder_changes_total", "counter", "Changes of holder, by cause.", unlessBare(func(s Scrape) []sample {
			return slices.Concat(one(float64(s.Changes.Operator), "cause", "operator"), one(float64(s.Changes.Cloud), "cause", "cloud"),
				one(float64(s.Changes.Holder), "cause", "holder"), one(float64(s.Changes.Loss), "cause", "loss"))
		})},
		{"vipd_downtime_seconds_total", "counter", "Downtime, as in vipd history. A corrected estimate can lower it.", unlessBare(func(s Scrape) []sample {
			if s.TotalDowntime == nil {
				return nil
			}
			return one(s.TotalDowntime.Seconds())
		})},
		{"vipd_unheld_seconds_total", "counter", "Time without a holder, as measured by the members.", unlessBare(func(s Scrape) []sample {
			return one(s.Unheld.Seconds())
		})},
	}
}

// unlessBare omits a metric about the holder if the group has no VIPs to hold;
// see [Status.Bare].
func unlessBare(read func(Scrape) []sample) func(Scrape) []sample {
	return func(s Scrape) []sample {
		if s.Bare() {
			return nil
		}
		return read(s)
	}
}

// memberHealth exports the members' own reports only while they are current.
func memberHealth(s Scrape) []sample {
	return members(func(m Member) []sample {
		if m.Witness || m.Paused || (!m.Self && m.Contact == nil) {
			return nil
		}
		return one(number(m.Healthy && (m.Self || *m.Contact <= s.Cluster.Detect)), "member", m.Name)
	})(s)
}

func states(s Scrape) []sample {
	var found []sample
	for _, state := range []string{StateMaster, StateBackup, StateFault, StateStop} {
		found = append(found, one(number(s.Node.State == state), "state", state)...)
	}
	return found
}

func lowest(s Scrape) []sample {
	if s.Figures.Lowest < 0 {
		return nil
	}
	return one(s.Figures.Lowest.Seconds())
}

func roundTrips(s Scrape) []sample {
	return members(func(m Member) []sample {
		took, known := s.Figures.RoundTrips[m.ID]
		if !known {
			return nil
		}
		return one(took.Seconds(), "member", m.Name)
	})(s)
}

func tokens(s Scrape) (found []sample) {
	for _, t := range s.Tokens {
		if !t.Revoked && t.Left > 0 && t.Expires.After(s.Time) {
			found = append(found, one(float64(t.Expires.Unix()), "token", t.ID)...)
		}
	}
	return found
}

// ofRelay returns a metric that exists only with a relay.
func ofRelay(value func(RelayUsage) float64) func(Scrape) []sample {
	return func(s Scrape) []sample {
		if !s.Relay {
			return nil
		}
		return one(value(s.Figures.Relay))
	}
}

func relayReady(s Scrape) []sample {
	if !s.Relay {
		return nil
	}
	return is(s.Lease.Held || s.VIP.RelaysTo != "")
}

func certificate(s Scrape) []sample {
	if s.Trust.Ends.IsZero() {
		return nil
	}
	return one(float64(s.Trust.Ends.Unix()))
}

func reachable(s Scrape) []sample {
	if s.Cluster.Quorum.Reachable == nil {
		return nil
	}
	return one(float64(*s.Cluster.Quorum.Reachable))
}

// checks makes a metric with a sample for each check that has run.
func checks(read func(Check) float64) func(Scrape) []sample {
	return func(s Scrape) (found []sample) {
		for _, c := range s.Checks {
			if c.Known {
				found = append(found, one(read(c), "check", c.Name)...)
			}
		}
		return found
	}
}

func scripts(read func(hooks.Tally) float64) func(Scrape) []sample {
	return func(s Scrape) (found []sample) {
		for _, h := range s.Scripts {
			found = append(found, one(read(h), "hook", h.Script)...)
		}
		return found
	}
}

func members(read func(Member) []sample) func(Scrape) []sample {
	return func(s Scrape) (found []sample) {
		for _, m := range s.Cluster.Members {
			found = append(found, read(m)...)
		}
		return found
	}
}

// witness makes a metric that exists only if the cluster has an object-store
// witness.
func witness(read func(Witness) float64) func(Scrape) []sample {
	return func(s Scrape) []sample {
		if s.Cluster.Witness == nil {
			return nil
		}
		return one(read(*s.Cluster.Witness))
	}
}

func witnessSilence(s Scrape) []sample {
	switch w := s.Cluster.Witness; {
	case w == nil:
		return nil
	case w.Contact != nil:
		return one(seconds(*w.Contact))
	case w.Since.IsZero():
		return one(seconds(s.Node.Uptime))
	default: // the store has never answered this host
		return one(seconds(min(s.Node.Uptime, Millis(s.Time.Sub(w.Since)))))
	}
}

func one(value float64, labels ...string) []sample { return []sample{{value, labels}} }

func is(b bool) []sample { return one(number(b)) }

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func seconds(d Millis) float64 { return d.Duration().Seconds() }

// exposition renders a host's metrics, from one Scrape per group, in the
// Prometheus text format 0.0.4
// (https://prometheus.io/docs/instrumenting/exposition_formats/).
func exposition(all []Scrape) []byte {
	all = slices.DeleteFunc(slices.Clone(all), func(s Scrape) bool { return s.abandoned() })
	var text bytes.Buffer
	for _, m := range hostMetrics() {
		m.write(&text, all, func(s Scrape) []string { return []string{"group", s.GroupName()} })
	}
	members := slices.DeleteFunc(slices.Clone(all), func(s Scrape) bool { return s.Cluster.ID == "" })
	for _, m := range clusterMetrics() {
		m.write(&text, members, func(s Scrape) []string { return []string{"group", s.GroupName(), "cluster", s.Cluster.ID} })
	}
	return text.Bytes()
}

// write renders a metric, adding the labels from common to each sample. A
// metric without samples is omitted.
func (m metric) write(to *bytes.Buffer, all []Scrape, common func(Scrape) []string) {
	head := fmt.Sprintf("# HELP %s %s\n# TYPE %s %s\n", m.name, m.help, m.name, m.kind)
	for _, scrape := range all {
		for _, s := range m.read(scrape) {
			var pairs []string
			for pair := range slices.Chunk(slices.Concat(common(scrape), s.labels), 2) {
				pairs = append(pairs, pair[0]+`="`+escape(pair[1])+`"`)
			}
			to.WriteString(head + m.name + "{" + strings.Join(pairs, ",") + "} " + strconv.FormatFloat(s.value, 'g', -1, 64) + "\n")
			head = ""
		}
	}
}

// escape escapes a label value for the text format.
func escape(value string) string {
	value = strings.ReplaceAll(strings.ToValidUTF8(value, "?"), `\`, `\\`)
	return strings.ReplaceAll(strings.ReplaceAll(value, `"`, `\"`), "\n", `\n`)
}
