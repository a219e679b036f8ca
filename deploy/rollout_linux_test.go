package main

import (
	"fmt"
	"slices"
	"strings"

	"weensydb/internal/testutil"
)

// In these tests, the real StatefulSet controller creates and deletes the pods. The tests stand in for
// the kubelet by setting the pods' status, and run no server.

// A podObject is a pod as the API server has it.
type podObject struct {
	Metadata struct {
		Name, UID   string
		Annotations struct{ Round string }
	}
	Status struct{ Conditions []struct{ Status string } }
}

func (p podObject) ready() bool {
	return len(p.Status.Conditions) > 0 && p.Status.Conditions[0].Status == "True"
}

// A rollout observes one StatefulSet.
type rollout struct {
	*namespace
	set string
}

func (n *namespace) rollout(set string) rollout {
	n.grant("controller", "cluster-admin")
	return rollout{n, set}
}

func (r rollout) pod(ordinal int) string { return fmt.Sprint(r.set, "-", ordinal) }

// settle returns the pods once the controller has seen their state and that of the StatefulSet. It
// deletes a pod before it updates the status, so no deletion follows from that state later.
func (r rollout) settle() (pods []podObject) {
	r.Helper()
	list := func() []podObject {
		return slices.DeleteFunc(get[struct{ Items []podObject }](r.namespace, "pods").Items, func(p podObject) bool {
			return len(p.Metadata.Name) != len(r.pod(0)) || !strings.HasPrefix(p.Metadata.Name, r.set)
		})
	}
	testutil.Eventually(r.T, "the controller has handled "+r.set, func() bool {
		before := list()
		set := get[struct {
			Metadata struct{ Generation int }
			Spec     struct{ Replicas int }
			Status   struct{ ObservedGeneration, ReadyReplicas int }
		}](r.namespace, "statefulsets/"+r.set)
		pods = list()
		current := set.Status.ObservedGeneration == set.Metadata.Generation && set.Status.ReadyReplicas == len(readyUIDs(pods))
		return current && len(pods) == set.Spec.Replicas && fmt.Sprint(before) == fmt.Sprint(pods)
	})
	return pods
}

func readyUIDs(pods []podObject) (uids []string) {
	for _, p := range pods {
		if p.ready() {
			uids = append(uids, p.Metadata.UID)
		}
	}
	return uids
}

// setReady dates the change back, so that minReadySeconds has passed.
func (r rollout) setReady(pod, status string) {
	r.Helper()
	r.send("PATCH", "pods/"+pod+"/status", fmt.Sprintf(
		`{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": "2020-01-01T00:00:00Z"}]}}`, status))
}

func (r rollout) startAll() {
	r.Helper()
	for _, p := range r.settle() {
		r.setReady(p.Metadata.Name, "True")
	}
}

// upgrade changes the annotation "round" of the pods, checks that no ready pod stops, and returns the notes.
func (r rollout) upgrade(values, round string, flags ...string) string {
	r.Helper()
	before := readyUIDs(r.settle())
	notes := r.apply("upgrade", values+",podAnnotations.round="+round, flags...)
	if after := readyUIDs(r.settle()); !slices.Equal(before, after) {
		r.Fatalf("round %s has stopped a second pod of %s: %d were ready, and now %d", round, r.set, len(before), len(after))
	}
	return notes
}

// repair follows the notes of a held upgrade for a pod that is down.
func (r rollout) repair(notes string, ordinal int, round string) {
	r.Helper()
	if !strings.Contains(notes, r.set+" IS ON HOLD") || !strings.Contains(notes, " delete pod "+r.pod(ordinal)+"\n") {
		r.Fatalf("the notes do not say how to repair pod %d:\n%s", ordinal, notes)
	}
	r.send("DELETE", "pods/"+r.pod(ordinal), "")
	if got := r.settle()[ordinal].Metadata.Annotations.Round; got != round {
		r.Fatalf("the repaired pod has the template of round %q, want %s", got, round)
	}
	r.setReady(r.pod(ordinal), "True")
}

// finish starts each pod that the controller replaces, until all have the template of a round.
func (r rollout) finish(round string) {
	r.Helper()
	testutil.Eventually(r.T, "all pods have the template of round "+round, func() bool {
		pods := r.settle()
		if len(readyUIDs(pods)) < len(pods)-1 {
			r.Fatalf("round %s replaces several pods at once: %+v", round, pods)
		}
		if i := slices.IndexFunc(pods, func(p podObject) bool { return !p.ready() }); i >= 0 {
			r.setReady(r.pod(i), "True")
			return false
		}
		return !slices.ContainsFunc(pods, func(p podObject) bool { return p.Metadata.Annotations.Round != round })
	})
}

// testRollout upgrades a healthy cluster, one with each pod down in turn, and one without a quorum.
func testRollout(n *namespace) {
	const values = "mode=cluster"
	r := n.rollout("db-weensydb")
	n.grant("installer", "no-pods")
	n.apply("install", values)
	r.startAll()
	r.settle()
	n.apply("upgrade", values+",podAnnotations.round=healthy", "--kube-token=installer-"+n.api.token)
	r.finish("healthy")

	for down := range 3 {
		round := fmt.Sprint("down", down)
		r.setReady(r.pod(down), "False")
		if notes := r.upgrade(values, round); down < 2 {
			r.repair(notes, down, round)
			n.apply("upgrade", values+",podAnnotations.round="+round)
		}
		r.finish(round) // the controller itself replaces the last pod first
	}

	// Without a quorum, no pod is ready. Two then return, and must stay while pod 0 is down.
	for down := range 3 {
		r.setReady(r.pod(down), "False")
	}
	notes := r.upgrade(values, "outage")
	r.setReady(r.pod(1), "True")
	r.setReady(r.pod(2), "True")
	if ready := readyUIDs(r.settle()); len(ready) != 2 || !strings.Contains(notes, " delete pod db-weensydb-0 db-weensydb-1 db-weensydb-2\n") {
		n.Fatalf("after an outage, %d pods are ready, want 2, and the notes are:\n%s", len(ready), notes)
	}
	r.setReady(r.pod(0), "True")
	r.settle()
	n.apply("upgrade", values+",podAnnotations.round=outage")
	r.finish("outage")
	r.settle()

	n.expectRefusal("upgrade", values+",settings.max-item-size=2M", "must stay 1MiB")
	r.upgrade(values+",updateStrategy.type=OnDelete", "manual")
}

// testLargeRollout adds pods and a shard while a pod terminates, and then holds only one shard.
func testLargeRollout(n *namespace) {
	const values = "mode=cluster,replicas=5,shards=2"
	first := n.rollout("db-weensydb")
	second := rollout{n, "db-weensydb-shard1"}
	n.apply("install", "mode=cluster")
	first.startAll()
	n.send("PATCH", "pods/"+first.pod(1), `{"metadata": {"finalizers": ["example.com/slow"]}}`)
	n.send("DELETE", "pods/"+first.pod(1), "") // it is still ready
	testutil.Eventually(n.T, "the controller has seen the deletion", func() bool {
		return get[struct{ Status struct{ UpdatedReplicas int } }](n, "statefulsets/"+first.set).Status.UpdatedReplicas == 2
	})
	first.upgrade(values, "grow")
	first.setReady(first.pod(3), "True")
	first.setReady(first.pod(4), "True")
	if ready := readyUIDs(first.settle()); len(ready) != 5 {
		n.Fatalf("once the new pods are ready, only %d are", len(ready))
	}
	n.send("PATCH", "pods/"+first.pod(1), `{"metadata": {"finalizers": null}}`)
	first.startAll()

	second.startAll()
	second.setReady(second.pod(3), "False")
	notes := second.upgrade(values, "shard")
	first.finish("shard")
	second.repair(notes, 3, "shard")
	n.apply("upgrade", values+",podAnnotations.round=shard")
	second.finish("shard")
}

// testOldRollout repairs pod 0 of a release of chart 0.3.0, with client-side and with server-side apply.
func testOldRollout(serverSide bool) func(*namespace) {
	return func(n *namespace) {
		const values = "mode=cluster"
		r := n.rollout("db-weensydb")
		n.installChart(oldChart(n.T), values, fmt.Sprint("--server-side=", serverSide))
		r.startAll()
		r.setReady(r.pod(0), "False")
		notes := r.upgrade(values, "new", "--reuse-values")
		if repeat := strings.Contains(notes, "Repeat this helm upgrade now"); repeat != serverSide {
			n.Fatalf("unexpected notes:\n%s", notes)
		}
		if serverSide {
			notes = r.upgrade(values, "new", "--reuse-values")
		}
		r.repair(notes, 0, "new")
		n.apply("upgrade", values, "--reuse-values")
		r.finish("new")
	}
}
