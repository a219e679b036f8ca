package httpapi

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

const dashboardFile = "../../../deploy/dashboard.json"

// dashboardQueries returns queries that must each have a result: those of the dashboard with the labels that
// they use, and each of their selectors alone.
func dashboardQueries(text string) (queries []string) {
	text = strings.NewReplacer(
		"$job", "weensydb", "$namespace", "db", "$instance", ".*", "$__rate_interval", "2m",
		` > 0"`, `"`, // a healthy cluster has no result for such a filter
	).Replace(text)
	var dashboard struct {
		Templating struct {
			List []struct{ Type, Query string }
		}
		Panels []struct {
			Targets []struct{ Expr, LegendFormat string }
		}
	}
	must(0, json.Unmarshal([]byte(text), &dashboard))
	add := func(query string, labels ...string) {
		queries = append(queries, find(`(\w+\{.*?\})`, query)...)
		for _, label := range labels {
			query = fmt.Sprintf("(%s) unless on (%s) vector(0)", query, label) // drops the series that lack it
		}
		queries = append(queries, query)
	}
	for _, variable := range dashboard.Templating.List {
		if variable.Type == "query" {
			m := regexp.MustCompile(`^label_values\((.*), (\w+)\)$`).FindStringSubmatch(variable.Query)
			add(m[1], m[2])
		}
	}
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			add(target.Expr, find(`\{\{(\w+)\}\}`, target.LegendFormat)...)
			for _, m := range regexp.MustCompile(`by \((.*?)\).*?(\w+\{.*?\})`).FindAllStringSubmatch(target.Expr, -1) {
				add(m[2], strings.Split(m[1], ", ")...)
			}
		}
	}
	return queries
}

// evaluateQueries has Prometheus's engine run queries on the scrapes of some nodes. It fails if one has no result,
// or one that is NaN or infinite.
func evaluateQueries(t *testing.T, queries, scrapes []string) error {
	var test strings.Builder
	test.WriteString("tests:\n- interval: 1m\n  input_series:\n")
	sample := regexp.MustCompile(`(?m)^(\w+)(?:\{(.*)\})? (\S+)$`)
	for i, scrape := range scrapes {
		for _, m := range sample.FindAllStringSubmatch(scrape+"up 1\n", -1) {
			series := fmt.Sprintf(`%s{job="weensydb",namespace="db",instance="%d",%s}`, m[1], i, m[2])
			fmt.Fprintf(&test, "  - {series: %q, values: 0 %s}\n", series, m[3])
		}
	}
	test.WriteString("  promql_expr_test:\n")
	for _, query := range queries {
		aggregate := "sum"
		if strings.Contains(query, "histogram_quantile") {
			aggregate = "max" // ignores the NaN of an idle series, if another has samples
		}
		check := fmt.Sprintf("absent(%s(%s) < Inf)", aggregate, query)
		fmt.Fprintf(&test, "  - {expr: %q, eval_time: 1m, exp_samples: []}\n", check)
	}
	out, err := exec.Command("promtool", "test", "rules", testutil.TempFile(t, test.String())).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// testDashboard checks the dashboard against the metrics of a cluster with users and quotas.
func testDashboard(t *testing.T, scrapes []string) {
	testutil.SoakOnly(t)
	testutil.NeedTools(t, "promtool")
	text := string(must(os.ReadFile(dashboardFile)))
	if err := evaluateQueries(t, dashboardQueries(text), scrapes); err != nil {
		t.Fatal(err)
	}

	mistakes := map[string]string{
		"weensydb_misses_total": "unknown_metric", `\"leader\"`: `\"unknown_value\"`, "{{peer}}": "{{unknown_legend}}",
		"sum(max by (condition)": "sum(max by (unknown_label)", "topk": "unknown_function",
		"} != 0)": `,unknown_ratio=\"\"})`, // divides by a quota of 0
	}
	for right, wrong := range mistakes {
		text = strings.Replace(text, right, wrong, 1)
	}
	report := fmt.Sprint(evaluateQueries(t, dashboardQueries(text), scrapes))
	if caught := find(`(unknown_\w+)`, report); len(caught) != len(mistakes) {
		t.Errorf("of %d mistakes, the check catches only %q", len(mistakes), caught)
	}
}

func TestDashboardSelectsOneDatabase(t *testing.T) {
	var dashboard struct {
		Templating struct {
			List []struct {
				Name              string
				Multi, IncludeAll bool
			}
		}
	}
	testutil.Must(t, json.Unmarshal(must(os.ReadFile(dashboardFile)), &dashboard))
	for _, v := range dashboard.Templating.List {
		if several := v.Multi || v.IncludeAll; several && v.Name != "instance" {
			t.Errorf("the variable %s can mix databases", v.Name)
		}
	}
}
