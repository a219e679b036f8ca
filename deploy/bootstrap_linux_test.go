package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// checkJoinLists checks that shard 0 joins want addresses, and every other shard only those of shard 0.
func (s shell) checkJoinLists(t *testing.T, chart string, shards, replicas, want int) error {
	values := fmt.Sprintf("{mode: cluster, shards: %d, replicas: %d, tls: {enabled: false}}", shards, replicas)
	out := s.wantRendered(t, chart, values, map[string]int{"--join=": shards, "--bootstrap": 0, "ALLOW_MOVE": shards, "kind: Job": 1})
	for shard, rest := range strings.Split(out, "--join=")[1:] {
		list, _, _ := strings.Cut(rest, "\n")
		if got := strings.Count(list, ",") + 1; got != want {
			return fmt.Errorf("%s: shard %d joins %d addresses, want %d", values, shard, got, want)
		}
		want = replicas // so adding a shard restarts only shard 0
	}
	return nil
}

func TestChartJoinLists(t *testing.T) {
	t.Parallel()
	sh := helmShell(t, os.DevNull)
	for _, c := range []struct{ shards, replicas, want int }{{1, 3, 3}, {3, 5, 15}, {22, 3, 63}} {
		must(t, sh.checkJoinLists(t, "chart", c.shards, c.replicas, c.want))
	}
	sh.wantRendered(t, "chart", "{mode: cluster, shards: 2, bootstrap: false}", map[string]int{"ALLOW_MOVE": 0, "kind: Job": 0})
	// As after an upgrade with --reuse-values.
	sh.wantRendered(t, "chart", "{mode: cluster, bootstrap: null}", map[string]int{"ALLOW_MOVE": 1, "kind: Job": 1})
}

func TestChartJoinMutantIsCaught(t *testing.T) {
	t.Parallel()
	sh, chart := helmShell(t, os.DevNull), t.TempDir()
	must(t, os.CopyFS(chart, os.DirFS("chart")))
	file := filepath.Join(chart, "templates", "_helpers.tpl")
	mutant := strings.Replace(testutil.ReadSource(t, file), "min $shards", "min 1", 1)
	must(t, os.WriteFile(file, []byte(mutant), 0o600))
	if sh.checkJoinLists(t, chart, 2, 3, 6) == nil {
		t.Error("the mutant in which shard 0 lists only its own pods survives")
	}
}

// testLostVolumes installs two shards at once, and then erases shard 0, and finally all volumes.
func testLostVolumes(n *namespace) {
	const values, first, second = "mode=cluster,shards=2,shutdown.delaySeconds=0", "db-weensydb", "db-weensydb-shard1"
	n.apply("install", values+",image.tag=misspelled")
	n.apply("upgrade", values)
	jobs := n.createJobs()
	if len(jobs) != 1 {
		n.Fatalf("after the repair of an installation, %d jobs create the cluster", len(jobs))
	}
	n.launchSet(second)
	n.startServers()
	for _, template := range jobs {
		creator := &pod{labels: template.Metadata.Labels}
		if from := get[networkPolicy](n, "networkpolicies/db-weensydb").Spec.Ingress[1].From; !from[1].PodSelector.selects(creator) {
			n.Error("the job cannot reach the cluster port")
		}
		n.runJob(template) // again, as under Argo CD or in a new namespace
	}
	n.startSet(second)[0].waitForShards(2)

	n.killAll()
	n.eraseVolumes(first)
	erased := n.launchSet(first)
	n.expectWaiting(erased, "waiting for an answer from "+second) // its pods are pending
	n.launchSet(second)
	n.expectWaiting(erased, "only other shards answer")

	n.killAll()
	n.eraseVolumes(first)
	n.eraseVolumes(second)
	n.launchSet(second)
	n.expectWaiting(n.launchSet(first), "the nodes in --join are empty")
	n.send("DELETE", "statefulsets/"+first, "")
	for _, change := range []string{",image.tag=next", ",image.tag=0.7.0", ""} {
		if n.apply("upgrade", values+change); len(n.createJobs()) > 0 {
			n.Error("an upgrade creates a second cluster")
		}
	}
}

// testAddedLater turns on the condition of a dependency in an upgrade.
func testAddedLater(n *namespace) {
	n.chart = parentChart(n.T, n.chart, "db")
	n.apply("install", "db.enabled=false")
	n.apply("upgrade", "db.enabled=true,db.mode=cluster")
	if jobs := n.createJobs(); len(jobs) != 1 {
		n.Errorf("%d jobs create the cluster", len(jobs))
	}
}

func (n *namespace) eraseVolumes(set string) {
	for i := range get[statefulSet](n, "statefulsets/"+set).Spec.Replicas {
		must(n.T, os.RemoveAll(filepath.Join(n.disk, fmt.Sprint("data-", set, "-", i))))
	}
}

// expectWaiting waits until each pod is unready for the reason, and fails if one is ready.
func (n *namespace) expectWaiting(pods []*pod, reason string) {
	n.Helper()
	for _, p := range pods {
		testutil.Retry(n.T, func() error {
			err := p.ready()
			if err == nil {
				n.Fatalf("%s is ready with an empty volume", p.name)
			}
			if strings.Contains(err.Error(), reason) {
				return nil
			}
			return fmt.Errorf("want %q: %w", reason, err)
		})
	}
}
