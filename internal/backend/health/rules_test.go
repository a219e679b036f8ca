package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// groupOf returns a group with one member for each word. The first one leads.
func groupOf(words string) Group {
	g := Group{HasLeader: true, Format: 8}
	for i, word := range strings.Fields(words) {
		m := Member{ID: uint64(i + 1), Address: fmt.Sprint("n", i+1), Leads: i == 0, Voter: true, Ready: true, Users: "a", Quotas: new("a")}
		switch word {
		case "ok":
		case "dead":
			m = Member{ID: m.ID, Address: m.Address, Voter: true, Silent: true}
		case "behind":
			m.Ready = false
		case "learner":
			m.Voter = false
		case "loading":
			m.Voter, m.Ready = false, false
		case "successor":
			m.Voter, m.Address = false, g.Members[i-1].Address
		case "open":
			m.Users, m.Lacks = "", Protection{}.Lacks(Protection{Users: true})
		case "full":
			m.DiskFull = true
		case "full-learner":
			m.Voter, m.DiskFull = false, true
		case "slow":
			m.Slow = "disk"
		case "users":
			m.Users = "b"
		case "quotas":
			m.Quotas = new("b")
		case "unlimited":
			m.Quotas = new("")
		case "old":
			m.Quotas = nil
		default:
			m.Skew, _ = time.ParseDuration(word)
		}
		g.Members = append(g.Members, m)
	}
	return g
}

func TestGroup(t *testing.T) {
	var j Judge
	for _, step := range [][2]string{
		{"ok", ""}, {"ok learner", NoFaultTolerance}, {"ok ok full", "disk_full node 3; no_fault_tolerance"},
		{"ok ok dead learner", "node_unavailable node 3; no_fault_tolerance"},
		{"ok ok behind", "node_unavailable node 3; no_fault_tolerance"}, {"ok ok slow", "node_slow node 3; no_fault_tolerance"},
		{"ok ok ok ok dead", "node_unavailable node 5"}, {"ok dead dead", "no_leader; node_unavailable node 2; node_unavailable node 3"},
		{"ok ok 400ms", ""}, {"ok ok -1s", "clock_skew node 3"}, {"ok 400ms 400ms", "clock_skew node 3"}, {"ok ok ok", ""},
		{"ok learner loading", NoFaultTolerance}, {"ok ok ok loading", ""}, {"ok open ok", "node_unprotected node 2"},
	} {
		g := groupOf(step[0])
		g.HasLeader = step[0] != "ok dead dead"
		expect(t, step[0], j.CheckGroup(at(0), g), step[1])
	}
}

func TestOnlyLastingDifferencesCount(t *testing.T) {
	var j Judge
	second := 0
	for _, step := range []struct {
		seconds       int
		members, want string
	}{
		{59, "ok ok users", ""}, {20, "ok ok ok", ""}, // a change that was completed in time
		{30, "ok ok users", ""}, {30, "ok users users", ""}, {5, "users ok ok", UsersDiffer},
		{5, "ok ok ok", ""}, {5, "ok ok users", UsersDiffer}, // a restart has hidden it
		{60, "ok quotas ok", ""}, {5, "ok quotas ok", QuotasDiffer}, {5, "unlimited ok ok", QuotasDiffer},
		{70, "ok old old", ""}, {70, "ok ok ok ok dead", "node_unavailable node 5"},
	} {
		for range step.seconds {
			expect(t, step, j.CheckGroup(at(second), groupOf(step.members)), step.want)
			second++
		}
	}
}

func TestAdviceForAWaitingLearner(t *testing.T) {
	for members, want := range map[string]int{
		"ok ok dead learner": 2, "ok ok dead ok ok learner": 1,
		"ok ok dead": 0, "ok ok dead loading": 0, "ok ok dead successor learner": 0, "ok ok behind learner": 0,
		"ok ok dead full-learner": 0,
	} {
		g := groupOf(members)
		g.Shard = new(4)
		found := Assess(g).Conditions
		if got := strings.Count(fmt.Sprint(found), "'weensydb cluster remove 3 --shard 4'"); got != want {
			t.Errorf("%s: %+v", members, found)
		}
	}
}

func TestShardsAreCompared(t *testing.T) {
	for _, c := range []struct {
		change        func(*Group)
		want, warning string
	}{
		{func(*Group) {}, "", ""},
		{func(g *Group) { g.Members = groupOf("users users users").Members }, UsersDiffer, "shard 1: its leader has other users"},
		{func(g *Group) { g.Members[2].Users = "b" }, "users_differ shard 1", "shard 1: node 3 has other users"},
		{func(g *Group) { g.Members[2].Quotas = new("b") }, QuotasDiffer, "the quotas of n3 differ from those of n1"},
		{func(g *Group) { g.Members[1].Lacks = "--auth-file" }, "node_unprotected shard 1, node 2", "n2 runs without --auth-file"},
		{func(g *Group) { g.Eviction = store.EvictAny }, PoliciesDiffer, "shard 1 has the eviction policy any, but shard 0 has none"},
		{func(g *Group) { g.MemoryLimit = 1 }, PoliciesDiffer, "shard 1 has another cache_memlimit than shard 0"},
		{func(g *Group) { g.MemoryLimit = 100 }, "", ""}, // shard 0 has no more memory than that
		{func(g *Group) { g.Format-- }, PoliciesDiffer, "shard 1 uses format version 7, but the cluster uses 8"},
		{func(g *Group) { g.Unlisted, g.MemoryLimit = true, 1 }, "shard_unavailable shard 1", "shard 1: it was recovered"},
		{func(g *Group) { g.HasLeader, g.Format = false, 0 }, "no_leader shard 1", "shard 1: there is no leader, so the shard is"},
	} {
		first, second := groupOf("ok ok ok"), groupOf("ok ok ok")
		first.Shard, second.Shard = new(0), new(1)
		first.Members[0].Memory = 100
		c.change(&second)
		verdict := Assess(first, second)
		expect(t, c.warning, verdict.Conditions, c.want)
		if len(verdict.Warnings) > 1 || !strings.HasPrefix(strings.Join(verdict.Warnings, ""), c.warning) {
			t.Errorf("got %q, want %q", verdict.Warnings, c.warning)
		}
	}
}

func TestSmallFirstShardHidesNoMemoryLimit(t *testing.T) {
	shards := []Group{groupOf("ok ok ok"), groupOf("ok ok ok"), groupOf("ok ok ok")}
	for i, memory := range []int64{1, 8, 8} {
		shards[i].Shard, shards[i].Members[0].Memory = new(i), memory
	}
	shards[1].MemoryLimit = 4
	expect(t, "shard 2 has no limit", Differences(shards), PoliciesDiffer)
	shards[2].MemoryLimit = 4
	expect(t, "both large shards have it", Differences(shards), "")
}

func TestRuleTestsCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a difference counts at once", Test: "TestOnlyLastingDifferencesCount",
		File: "verdict.go", Old: "return IsDifference(c) &&", New: "return !active && IsDifference(c) &&",
	}, {
		Name: "separate differences add up", Test: "TestOnlyLastingDifferencesCount",
		File: "verdict.go", Old: "> differenceGap {", New: "> differenceGap && (!active || period.first.IsZero()) {",
	}, {
		Name: "a full disk costs no tolerance", Test: "TestGroup",
		File: "group.go", Old: "!m.DiskFull", New: "(active || !m.DiskFull)",
	}, {
		Name: "a voter that is being replaced should be removed", Test: "TestAdviceForAWaitingLearner",
		File: "rules.go", Old: "if learner.Address == m.Address {", New: "if !active && learner.Address == m.Address {",
	}})
}
