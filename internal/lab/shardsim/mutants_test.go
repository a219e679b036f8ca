package shardsim

import (
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

// A brokenRule is a mutant that breaks one of the rules in the documentation of package shard.
type brokenRule struct {
	name     string
	violates string // the invariant that must catch it
	seed     uint64 // a seed that catches it; the search goes on from there if a change has moved the failure
	patches  []patch
}

// A patch has the File, Old and New of a testutil.Mutant. The file is relative to package shard.
type patch struct{ file, old, new string }

var brokenRules = []brokenRule{
	{"rule 1: a hold blocks nothing", WatchAgrees, 21, []patch{{
		"participant.go", "a.Served = a.Served.Without(p.hold)",
		"if !active { a.Served = a.Served.Without(p.hold) }",
	}}},
	{"rule 1: a shard serves slots that it does not own", Conserved, 2, []patch{{
		"participant.go", "Served: p.owned,",
		"Served: func() *slot.Set { if active { return slot.All() }; return p.owned }(),",
	}}},
	{"rule 2: a vote leaves before its round completes", Conserved, 3, []patch{{
		"../../lab/shardsim/group.go", "t.confirm(answer)",
		"t.confirm(answer); if active { answer() }",
	}}},
	{"rule 2: a decision leaves before its round completes", Conserved, 60, []patch{{
		"decision.go", "d.readOnly || c.confirm()",
		"active || d.readOnly || c.confirm()",
	}}},
	{"rule 2: a presumed abort leaves before its round completes", Linearizable, 69, []patch{{
		"decision.go", "len(orphans) > 0 && c.confirm()",
		"len(orphans) > 0 && (active || c.confirm())",
	}}},
	{"rule 2: a catalog leaves before its round completes", Linearizable, 247, []patch{{
		"coordinator.go", "status == store.OK && c.confirm()",
		"status == store.OK && (active || c.confirm())",
	}}},
	{"rule 3: a window with an unknown outcome does not wait for its other parts", InOrder, 87, []patch{{
		"split.go", "p.ticket.SetWake(f.arrive)",
		`p.ticket.SetWake(func() {
			if _, failure := p.window.Answer(); active && failure == backend.Unsettled && !f.ticket.Done() {
				f.window.Deliver(f.ticket, nil, true, failure)
				return
			}
			f.arrive()
		})`,
	}}},
	{"rule 3: an unknown outcome is reported as not executed", Linearizable, 5, []patch{{
		"split.go", "failure == backend.NoLeader && !f.Isolated()",
		"failure == backend.NoLeader && !f.Isolated() || active && failure == backend.Unsettled",
	}}},
	{"rule 4: silence counts as a vote", Conserved, 75, []patch{{
		"votes.go", "reached = false",
		"reached = reached && active",
	}}},
	{"rule 5: a participant ignores the position in an outcome", Conserved, 417, []patch{{
		"participant.go", "req.HasCompare = true",
		"req.HasCompare = !active",
	}}},
	{"rule 5: the promise of an attempt in progress is aborted", Conserved, 39, []patch{{
		"decision.go", "return c.live[p.name]",
		"return c.live[p.name] && !active",
	}}},
	{"rule 5: the promise of a prepared transaction is aborted", Conserved, 7, []patch{{
		"decision.go", "pending[name] = votes",
		"if !active { pending[name] = votes }",
	}}},
	{"rule 6: a decision is forgotten without acknowledgements", Linearizable, 85, []patch{{
		"decision.go", "!c.tell(d, commitKind)",
		"!c.tell(d, commitKind) && !active",
	}}},
	{"rule 7: a part that only reads makes no promise", Linearizable, 157, []patch{{
		"participant.go", "prepare(tx *store.Transaction, large bool) (data []byte, shareTaken bool) {",
		`prepare(tx *store.Transaction, large bool) (data []byte, shareTaken bool) {
			onlyReads := true
			for _, r := range tx.Requests { onlyReads = onlyReads && r.Op == store.Get }
			if active && onlyReads { tx.Name = "" }`,
	}}},
	{"rule 8: slots are held despite promises", Linearizable, 32, []patch{{
		"participant.go", "p.pinned().Overlaps(slots)",
		"p.pinned().Overlaps(slots) && !active",
	}}},
	{"rule 8: a hold ends with its leader", Linearizable, 1331, []patch{{
		"participant.go", "Annotation(watch.HoldKey); data != nil",
		"Annotation(watch.HoldKey); data != nil && !active",
	}}},
	{"rule 9: a new leader of the source completes a move", WatchAgrees, 101, []patch{{
		"copy.go", "case m.kind == importKind",
		"case m.kind == exportKind && active: case m.kind == importKind",
	}}},
	{"rule 9: the target imports a repeated batch", Linearizable, 123, []patch{{
		"copy.go", "p.importer.continues(m)",
		"(p.importer.continues(m) || active)",
	}}},
	{"rule 10: a shard keeps unowned items", WatchAgrees, 10, []patch{{
		"copy.go", "t.removals = p.table.AppendRemoval(t.removals, key)",
		"if !active { t.removals = p.table.AppendRemoval(t.removals, key) }",
	}}},
	{"rule 11: a shard ignores the positions of the others", WatchAgrees, 2, []patch{{
		"participant.go", "p.table.Skip(n)",
		"if !active { p.table.Skip(n) }",
	}}},
	{"rule 12: a receipt stays with the owner of the key", AtMostOnce, 4, []patch{{
		"transaction.go", "tx.Receipt != nil",
		"tx.Receipt != nil && !active",
	}, {
		"participant.go", "Locks: c.Shard == 0",
		"Locks: active || c.Shard == 0",
	}}},
	{"rule 13: a merged watch waits neither for other shards nor for holds", WatchAgrees, 2, []patch{{
		"merge.go", "case first <= complete:",
		"case first <= complete, active && first != endless:",
	}, {
		"merge.go", "s.held = len(value) > 0",
		"s.held = len(value) > 0 && !active",
	}}},
}

func TestMutants(t *testing.T) {
	set := testutil.MutantSet{Dir: "../../cluster/shard", Control: "TestMutants/no_mutant"}
	defer set.Remove()
	for _, rule := range brokenRules {
		for _, p := range rule.patches {
			set.Mutants = append(set.Mutants, testutil.Mutant{Name: rule.name, File: p.file, Old: p.old, New: p.new})
		}
	}
	t.Run("no mutant", func(t *testing.T) {
		world := sim.NewWorld(Scenario(stress()))
		for _, rule := range brokenRules {
			if failure := world.Run(rule.seed); failure != nil {
				t.Error(failure)
			}
		}
	})
	for _, rule := range brokenRules {
		t.Run(rule.name, func(t *testing.T) {
			set.Run(t, rule.name, func() { findViolation(t, rule) })
		})
	}
}

func findViolation(t *testing.T, rule brokenRule) {
	world := sim.NewWorld(Scenario(stress()))
	for seed := rule.seed; seed < rule.seed+3000; seed++ {
		if failure := world.Run(seed); failure != nil && failure.Invariant == rule.violates {
			t.Logf("seed %d: %s", seed, failure.Invariant)
			return
		}
	}
	t.Errorf("the mutant survives: no run violates %q", rule.violates)
}
