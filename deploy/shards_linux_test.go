package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"weensydb/internal/testutil"
)

// testShards grows a cluster to two shards, moves it to another domain and shrinks it again, as the manual says.
func testShards(n *namespace) {
	values := "mode=cluster,shutdown.delaySeconds=0,quotas.k=1Mi"
	n.apply("install", values)
	first := n.startServers()[0]
	first.waitForVoters(3)
	for i := range 8 {
		first.expect("app", fmt.Sprintf("set k%d kept", i), "STORED")
	}

	n.apply("upgrade", values+",shards=2")
	added := n.startSet("db-weensydb-shard1")
	first.waitForShards(2)
	added[2].expect("app", "get k0", "kept")
	for _, p := range []*pod{first, added[2]} {
		p.expect("app", "stats quotas", "1048576")
	}
	n.checkSeparation("db-weensydb", first, added[0])
	n.checkSeparation("db-weensydb-shard1", added[0], first)

	n.killAll()
	n.send("DELETE", "secrets/db-weensydb-cluster-key", "") // a release in another namespace has a new key
	n.domain = "example.test"
	values += ",tls.extraNames={db.example.com},clusterDomain=" + n.domain
	ca := string(n.secret("db-weensydb-tls")["ca.crt"])
	if n.apply("upgrade", values+",shards=2"); string(n.secret("db-weensydb-tls")["ca.crt"]) != ca {
		n.Error("the certificate for the new domain has another CA")
	}
	n.launchSet("db-weensydb-shard1")
	first = n.startServers()[0]
	moved := n.startSet("db-weensydb-shard1")[0]
	for i := range 8 {
		moved.expect("app", fmt.Sprint("get k", i), "kept")
	}
	n.helm.run(n.T, `printf %s "$1" | openssl x509 -noout -checkhost db.example.com | grep 'does match'`, string(n.secret("db-weensydb-tls")["tls.crt"]))

	n.expectRefusal("upgrade", values, "cluster shard remove 1")
	first.exec(first.Containers[0], "cluster", "shard", "remove", "1")
	first.waitForShards(1)
	n.send("PATCH", "statefulsets/db-weensydb-shard1/scale", `{"spec": {"replicas": 0}}`)
	n.apply("upgrade", values)
	n.expectMissing("statefulsets/db-weensydb-shard1", "poddisruptionbudgets/db-weensydb-shard1")
	for i := range 8 {
		first.expect("app", fmt.Sprint("get k", i), "kept")
	}
}

// waitForShards waits until the cluster has count shards, which all own slots.
func (p *pod) waitForShards(count int) {
	testutil.Retry(p.n.T, func() error {
		type shard struct{ Slots int }
		var status struct{ Shards []shard }
		out := p.exec(p.Containers[0], "cluster", "status", "--json")
		if err := json.NewDecoder(strings.NewReader(out)).Decode(&status); err != nil || len(status.Shards) != count || slices.Contains(status.Shards, shard{}) {
			return fmt.Errorf("want %d shards with slots: %s", count, out)
		}
		return nil
	})
}

// checkSeparation checks that the disruption budget and the required anti-affinity of a shard cover only its own pods.
func (n *namespace) checkSeparation(set string, own, other *pod) {
	budget := get[struct{ Spec struct{ Selector selector } }](n, "poddisruptionbudgets/"+set).Spec.Selector
	var spec podSpec
	must(n.T, json.Unmarshal(get[statefulSet](n, "statefulsets/"+set).Spec.Template.Spec["affinity"], &spec.Affinity))
	for _, s := range []selector{budget, spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].LabelSelector} {
		if !s.selects(own) || s.selects(other) {
			n.Errorf("%s has the selector %+v", set, s)
		}
	}
}
