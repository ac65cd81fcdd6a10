//go:build integration

package lab

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const shippedAlerts = "../../deploy/prometheus/alerts.yml"

func TestAlertsPassTheirUnitTests(t *testing.T) {
	t.Parallel()
	promtool := exec.CommandContext(t.Context(), "promtool", "test", "rules", "../../deploy/prometheus/alerts_test.yml")
	if out, err := promtool.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}

// The site gives all targets a label cluster of its own, which displaces vipd's.
const prometheusFile = `global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%s]
scrape_configs: [{job_name: vipd, static_configs: [{targets: ["%s:7610", "%s:7610"], labels: {cluster: prod}}]}]
`

// criticalAlerts returns the names and summaries of those that are pending or firing.
func criticalAlerts(t *testing.T, server *Host) (all []string, err error) {
	t.Helper()
	text, err := server.Run(t.Context(), "curl", "-sf", "http://127.0.0.1:9090/api/v1/alerts")
	if err != nil {
		return nil, err
	}
	var answer struct {
		Data struct {
			Alerts []struct{ Labels, Annotations map[string]string }
		}
	}
	err = json.Unmarshal([]byte(text), &answer)
	for _, alert := range answer.Data.Alerts {
		if alert.Labels["severity"] == "critical" {
			all = append(all, alert.Labels["alertname"]+": "+alert.Annotations["summary"])
		}
	}
	slices.Sort(all)
	return all, err
}

func TestPrometheusAlertsOfTheOneClusterThatIsCritical(t *testing.T) {
	t.Parallel()
	l := newTestLab(t, Config{Hosts: 2})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const file = "vip: {interface: eth0, addresses: [10.11.12.%d]}\nadmin: {listen: '%s:7610'}\ndetect: 2s\n" +
		"checks: [{name: app, script: /bin/test -e %[3]s/app}, {name: primary, exclusive: true, script: /bin/test -e %[3]s/primary}]"
	for i, h := range l.Hosts {
		must(os.WriteFile(h.Dir+"/app", nil, 0o600))
		must(os.WriteFile(h.Dir+"/primary", nil, 0o600))
		startWith(t, h, fmt.Sprintf(file, 20+i, h.Address, h.Dir))
		if r := initOn(t, h); r.Code != 0 {
			t.Fatalf("%+v", r)
		}
	}
	rules, err := filepath.Abs(shippedAlerts)
	must(err)
	dir := t.TempDir()
	must(os.WriteFile(dir+"/prometheus.yml", fmt.Appendf(nil, prometheusFile, rules, l.Hosts[0].Address, l.Hosts[1].Address), 0o600))
	_, err = l.Client.StartService(Service{Name: "prometheus", Start: []string{
		"prometheus", "--config.file=" + dir + "/prometheus.yml", "--storage.tsdb.path=" + dir, "--web.listen-address=127.0.0.1:9090",
	}})
	must(err)

	failing := l.Hosts[1]
	printed, err := failing.Vipd(t.Context(), "status", "-o", "json")
	must(err)
	var status struct{ Cluster struct{ ID string } }
	must(json.Unmarshal([]byte(printed.Stdout), &status))
	await := func(want ...string) {
		t.Helper()
		var got []string
		var failure error
		matches := func() (bool, error) {
			time.Sleep(200 * time.Millisecond)
			got, failure = criticalAlerts(t, l.Client)
			return failure == nil && slices.EqualFunc(got, want, strings.HasPrefix), nil
		}
		if WaitFor(long, matches) != nil {
			t.Fatalf("the critical alerts are %q, want %q; %v", got, want, failure)
		}
	}
	critical := "VipdCritical: The status of group vipd in cluster " + status.Cluster.ID + " is critical: "
	must(os.Remove(failing.Dir + "/app"))
	await(critical + "no_successor")
	must(os.Remove(failing.Dir + "/primary"))
	await(critical, "VipdNobodyHolds: No host holds the VIPs of group vipd in cluster "+status.Cluster.ID)
	must(os.WriteFile(failing.Dir+"/app", nil, 0o600))
	must(os.WriteFile(failing.Dir+"/primary", nil, 0o600))
	await()
}
