package main

import (
	"net/http"
	"os"
	"reflect"
	"strings"

	"weensydb/internal/testutil"
)

// testSharing covers the guards, changing and removing quotas, and the dashboard.
func testSharing(n *namespace) {
	const values = "tls.enabled=false,auth.enabled=false,monitoring.dashboard=true," +
		"settings.disable-flush=true,settings.max-conns-per-user=10,settings.metrics-names=true"
	n.apply("install", values+",quotas.*=1M,quotas.shop:=0")
	p := n.startServers()[0]
	awaitMetric := func(line string) {
		request, err := http.NewRequest("GET", "http://"+p.ip+":6163/metrics", nil)
		must(n.T, err)
		testutil.Eventually(n.T, line, func() bool {
			metrics, err := fetch(httpClient(nil), request)
			must(n.T, err)
			return strings.Contains(string(metrics), line+"\n")
		})
	}
	awaitMetric(`weensydb_quota_limit_bytes{prefix="shop:"} 0`)

	before := get[statefulSet](n, "statefulsets/db-weensydb")
	n.apply("upgrade", values+",quotas.*=1M,quotas.shop:=4Ki")
	if !reflect.DeepEqual(before, get[statefulSet](n, "statefulsets/db-weensydb")) {
		n.Error("a change of quotas restarts the pod")
	}
	p.updateSecrets()
	awaitMetric(`weensydb_quota_limit_bytes{prefix="shop:"} 4096`)
	p.expect("", "set shop:k v", "STORED")

	n.apply("upgrade", values) // the pod is not replaced, as in a held rollout
	p.updateSecrets()
	awaitMetric("weensydb_reload_failed 0")
	n.apply("upgrade", values+",quotas.shop:=8Ki") // it takes over the ConfigMap that was kept
	p.updateSecrets()
	awaitMetric(`weensydb_quota_limit_bytes{prefix="shop:"} 8192`)

	want, err := os.ReadFile("dashboard.json")
	must(n.T, err)
	dashboard := get[configMap](n, "configmaps/db-weensydb-dashboard")
	if dashboard.Data["weensydb.json"] != string(want) || dashboard.Metadata.Labels["grafana_dashboard"] != "1" {
		n.Errorf("the ConfigMap of the dashboard is %.200v", dashboard)
	}
}
