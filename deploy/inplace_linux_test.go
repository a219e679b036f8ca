package main

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"weensydb/internal/testutil"
)

func (n *namespace) installChart(chart, values string, flags ...string) {
	n.Helper()
	current := n.chart
	n.chart = chart
	n.apply("install", values, flags...)
	n.chart = current
}

// identity describes what ties a release to its data and its clients.
func (n *namespace) identity() string {
	type object struct {
		Metadata struct{ Name, UID string }
		Spec     struct{ Selector, VolumeClaimTemplates json.RawMessage }
	}
	var text strings.Builder
	for _, kind := range []string{"statefulsets", "services", "poddisruptionbudgets"} {
		fmt.Fprintf(&text, "%s\n", get[struct{ Items []object }](n, kind).Items)
	}
	return fmt.Sprintf("%s%x", &text, n.generatedSecrets())
}

// testInPlace upgrades releases of chart 0.3.0, first without the new defaults and then with them.
func testInPlace(n *namespace) {
	old := oldChart(n.T)
	for _, release := range []struct{ from, to, values string }{
		{old, "chart", "mode=cache,replicas=2"},
		{old, "chart", withBackups + ",mode=cluster,shards=2,monitoring.podMonitor=true"},
		{parentChart(n.T, old, "carts"), parentChart(n.T, "chart", "carts"), "carts.mode=single"},
	} {
		n.chart = release.to
		n.installChart(release.from, release.values)
		before := n.identity()
		for _, flag := range []string{"--reuse-values", "--reset-values"} {
			if n.apply("upgrade", release.values, flag); n.identity() != before {
				n.Errorf("%s with %s changes\n%s\nto\n%s", release.values, flag, before, n.identity())
			}
		}
		n.helm.run(n.T, "helm uninstall db --namespace $1", n.name)
	}
}

// testFleetName upgrades caches of chart 0.4.0, whose certificate lacks the name of the headless Service.
func testFleetName(n *namespace) {
	const values = "mode=cache,replicas=2"
	n.installChart(chartAt(n.T, "8fb56d22"), values)
	ca := string(n.secret("db-weensydb-tls")["ca.crt"])
	n.apply("upgrade", values, "--reuse-values")
	renewed := n.secret("db-weensydb-tls")
	for _, suffix := range []string{"", "." + n.name + ".svc"} {
		const verify = `printf %s "$1" | openssl verify -CAfile "$2" -verify_hostname "$3"`
		n.helm.run(n.T, verify, string(renewed["tls.crt"]), testutil.TempFile(n.T, ca), "db-weensydb-pods"+suffix)
	}
	n.apply("upgrade", values)
	if !reflect.DeepEqual(renewed, n.secret("db-weensydb-tls")) {
		n.Error("a second upgrade replaces the certificate")
	}
}

// testConventions has the API server validate what TestChartConventions renders, under a name that YAML
// takes for a Boolean unless it is quoted.
func testConventions(n *namespace) {
	n.apply("install", "fullnameOverride=no", "-f", testutil.TempFile(n.T, conventions))
}

// testAssignedUser moves the data of a release of chart 0.3.0 to a user ID as OpenShift assigns it.
func testAssignedUser(n *namespace) {
	const values = withBackups + ",podSecurityContext.runAsUser=null,podSecurityContext.runAsGroup=null,podSecurityContext.fsGroup=null"
	n.installChart(oldChart(n.T), withBackups)
	p := n.startServers()[0]
	p.expect("app", "set k kept", "STORED")
	p.delete()

	secrets := n.generatedSecrets()
	notes := n.apply("upgrade", values+",clusterDomain=example.test")
	if !strings.Contains(notes, "not valid for db-weensydb."+n.name+".svc.example.test *.") || !reflect.DeepEqual(secrets, n.generatedSecrets()) {
		n.Errorf("a certificate without the CA's key must stay, with a warning:\n%s", notes)
	}
	p = n.startServers()[0]
	if p.SecurityContext.RunAsUser != assignedID {
		n.Fatalf("the pod runs as %+v", p.SecurityContext)
	}
	p.expect("app", "get k", "kept")
	n.checkRestore(values, "kept")
}

// testCacheVolume gives a cache a volume, and restarts it with more values than fit in its memory.
func testCacheVolume(n *namespace) {
	const plain = "mode=cache,shutdown.delaySeconds=0,settings.memory=16M,tls.enabled=false,auth.enabled=false"
	const values = plain + ",cache.ssdSize=64M,cache.warmRestart=true"
	n.apply("install", plain)
	n.expectRefusal("upgrade", values, "delete statefulset db-weensydb")
	n.send("DELETE", "statefulsets/db-weensydb", "")
	n.apply("upgrade", values)

	const items, size = 240, 100_000
	value := strings.Repeat("v", size)
	p := n.startServers()[0]
	conn := testutil.Dial(n.T, p.ip+":11211")
	for i := range items {
		testutil.Talk(n.T, conn, fmt.Sprintf("ms k%d %d\r\n%s\r\n", i, size, value), "HD\r\n")
	}
	conn.Close()
	p.delete()
	conn = testutil.Dial(n.T, n.startServers()[0].ip+":11211")
	for i := range items {
		testutil.Talk(n.T, conn, fmt.Sprintf("mg k%d v\r\n", i), fmt.Sprintf("VA %d\r\n%s\r\n", size, value))
	}
}
