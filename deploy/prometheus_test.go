package deploy

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"

	"github.com/vipd/vipd/test/testkit"
)

// A test in control compares the metrics in the manual with those of the daemon.
func TestEachAlertUsesMetricsThatExistAndSaysWhatToDo(t *testing.T) {
	manual, tests := testkit.Read(t, "../docs/metrics.md"), testkit.Read(t, "prometheus/alerts_test.yml")
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr string
				Annotations map[string]string
			}
		}
	}
	if err := yaml.Load([]byte(testkit.Read(t, "prometheus/alerts.yml")), &file); err != nil {
		t.Fatal(err)
	}
	var alerts, explained []string
	for _, rule := range file.Groups[0].Rules {
		alerts = append(alerts, rule.Alert)
		for _, metric := range regexp.MustCompile(`vipd_\w+`).FindAllString(rule.Expr, -1) {
			if !strings.Contains(manual, "\n| `"+metric+"`") {
				t.Errorf("%s uses %s, and docs/metrics.md has no such metric", rule.Alert, metric)
			}
		}
		if url := rule.Annotations["runbook_url"]; !strings.HasSuffix(url, "/docs/metrics.md#"+strings.ToLower(rule.Alert)) {
			t.Errorf("%s leads to %s", rule.Alert, url)
		}
		if !strings.Contains(tests, `alertname="`+rule.Alert+`"`) {
			t.Errorf("alerts_test.yml has no %s", rule.Alert)
		}
	}
	for _, heading := range regexp.MustCompile(`(?m)^### (Vipd\w+)$`).FindAllStringSubmatch(manual, -1) {
		explained = append(explained, heading[1])
	}
	// Copies of the rules of 0.9.0 link to the last three headings.
	alerts = append(alerts, "VipdServiceDown", "VipdUnreachable", "VipdAddressConflict")
	if diff := cmp.Diff(alerts, explained); diff != "" {
		t.Errorf("docs/metrics.md (-alerts +headings):\n%s", diff)
	}
}

// A dashboard with a metric that does not exist shows an empty panel, which looks like good news.
func TestEachPanelOfTheDashboardUsesMetricsThatExist(t *testing.T) {
	manual := testkit.Read(t, "../docs/metrics.md")
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(testkit.Read(t, "grafana/vipd.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	if len(dashboard.Panels) < 10 {
		t.Errorf("only %d panels were found", len(dashboard.Panels))
	}
	for _, panel := range dashboard.Panels {
		if len(panel.Targets) == 0 {
			t.Errorf("%s shows nothing", panel.Title)
		}
		for _, target := range panel.Targets {
			metrics := regexp.MustCompile(`vipd_\w+`).FindAllString(target.Expr, -1)
			for _, metric := range metrics {
				if !strings.Contains(manual, "\n| `"+metric+"`") {
					t.Errorf("%s uses %s, and docs/metrics.md has no such metric", panel.Title, metric)
				}
			}
			if len(metrics) == 0 {
				t.Errorf("%s uses no metric: %s", panel.Title, target.Expr)
			}
		}
	}
}
