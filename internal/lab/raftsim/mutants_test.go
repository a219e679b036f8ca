package raftsim

import (
	"slices"
	"testing"

	"weensydb/internal/testutil"
)

var mutants = testutil.MutantSet{Dir: "../../cluster", Control: "TestSearch", Mutants: slices.Concat(replicaMutants, routeMutants)}

func TestMain(m *testing.M) {
	testutil.CollectLessOften()
	defer mutants.Remove()
	m.Run()
}

// replicaMutants break the numbered rules of package replica.
var replicaMutants = []testutil.Mutant{
	// Rules 1 and 2
	{Name: "item IDs from the snapshot", File: "replica/lead.go",
		Old: "r.rounds.begin(r.cursor.Position, r.cursor.NextID)",
		New: "id := r.cursor.NextID; if active { id = r.config.Storage.Newest().Cursor.NextID }; " +
			"r.rounds.begin(r.cursor.Position, id)"},
	{Name: "Raft index as position", File: "replica/lead.go",
		Old: "r.rounds.begin(r.cursor.Position,",
		New: "position := r.cursor.Position; if active { position = r.cursor.Index }; r.rounds.begin(position,"},

	// Rules 3 and 4
	{Name: "result waits for the previous round", File: "replica/rounds.go",
		Old: "if r.arrivals.Add(1) ==", New: "if active { round-- }; if r.arrivals.Add(1) =="},
	{Name: "no ReadIndex", File: "replica/lead.go",
		Old: "if !sealed.isEntry {",
		New: "if !sealed.isEntry { if active { r.confirmed(l.readContext()); r.config.Wake(); return }"},

	// Rule 5
	{Name: "no entry for IDs and expiries", File: "replica/lead.go",
		Old: "expiry > r.lead.clock", New: "expiry > r.lead.clock && !active"},
	{Name: "no entry for IDs and expiries", File: "replica/lead.go",
		Old: "sealed.header.NextID != l.nextID || expiry > l.clock",
		New: "(sealed.header.NextID != l.nextID || expiry > l.clock) && !active"},

	// Rule 6
	{Name: "leader serves at once", File: "replica/table.go",
		Old: "case r.cursor.Index < r.committed:",
		New: "case active && r.role == raft.StateLeader: r.beginLeadership(); case r.cursor.Index < r.committed:"},
	{Name: "leader serves at once", File: "../lab/raftsim/host.go",
		Old: "n.table.Restart(n.elapsed(), n.job.Cursor.Position)",
		New: "if !active { n.table.Restart(n.elapsed(), n.job.Cursor.Position) }"},

	// Rules 7 and 8
	{Name: "deposed leader completes its rounds", File: "replica/lead.go",
		Old: "r.lead.deposed = true",
		New: "if active { r.complete(len(r.lead.flights.rounds)) }; r.lead.deposed = true"},
	{Name: "no rebuild", File: "replica/table.go",
		Old: "r.undone(result.Err)", New: "if active { result.Err = nil }; r.undone(result.Err)"},
	{Name: "undo of committed entries", File: "replica/lead.go",
		Old: "l.undo.Commit(r.undoMark())", New: "if !active { l.undo.Commit(r.undoMark()) }"},
	{Name: "no undo", File: "replica/lead.go",
		Old: "expiry <= r.cursor.Clock", New: "expiry <= r.cursor.Clock || active"},

	// Rule 9
	{Name: "transfer without draining", File: "replica/transfer.go",
		Old: "return t.to != 0", New: "return t.to != 0 && !active"},
	{Name: "transfer without draining", File: "replica/transfer.go",
		Old: "case r.drained(),", New: "case active || r.drained(),"},

	// Rules 10 and 15
	{Name: "uncommitted read", File: "replica/proof.go",
		Old: "r.rounds.committed.Store(state)",
		New: "if active { state.position = 1<<64 - 1 }; r.rounds.committed.Store(state)"},
	{Name: "unlogged expiry", File: "replica/proof.go",
		Old: "r.rounds.committed.Store(state)",
		New: "if active { state.clock = 1<<63 - 1 }; r.rounds.committed.Store(state)"},

	// Rule 11
	{Name: "ReadIndex completes earlier entries", File: "replica/flight.go",
		Old: "f.confirmed && !f.rounds[n].isEntry", New: "f.confirmed && (!f.rounds[n].isEntry || active)"},

	// Rule 12
	{Name: "no promise", File: "replica/lease.go",
		Old: "p.term, p.stamp = m.GetTerm(), stamp",
		New: "p.term, p.stamp = m.GetTerm(), stamp; if active { return }"},
	{Name: "no promise of the leader", File: "replica/lease.go",
		Old: "l.stamp = r.config.LeaseClock()",
		New: "l.stamp = r.config.LeaseClock(); if active { r.renewLease(r.config.ID, l.stamp); return }"},
	{Name: "no promise after a restart", File: "replica/replica.go",
		Old: "r.extendPromise()", New: "if !active { r.extendPromise() }"},

	// Rules 13 and 14
	{Name: "no report", File: "replica/lease.go",
		Old: "number = uint64(max(0, p.until-r.now))", New: "if !active { number = uint64(max(0, p.until-r.now)) }"},
	{Name: "no promise of the candidate", File: "replica/lease.go",
		Old: "if alone {", New: "if alone || active {"},
	{Name: "no margin", File: "replica/lease.go",
		Old: "p.ends[m.GetFrom()] =",
		New: "if active { remaining = min(time.Duration(m.GetRejectHint()), r.config.Lease) }; p.ends[m.GetFrom()] ="},
	{Name: "no margin", File: "replica/lease.go",
		Old: "if reached > 0 {",
		New: "if reached > 0 { if active { r.rounds.leaseEnd.Store(int64(reached + r.config.Lease)); return }"},
	{Name: "lease from the acknowledgment", File: "replica/lease.go",
		Old: "r.renewLease(m.GetFrom(), stamp)",
		New: "if active { stamp = r.config.LeaseClock() }; r.renewLease(m.GetFrom(), stamp)"},

	// Rule 15: the lease clock stops while the node is paused.
	{Name: "stopped clock", File: "../lab/raftsim/node.go",
		Old: "type node struct {", New: "type node struct { advanced time.Duration"},
	{Name: "stopped clock", File: "../lab/raftsim/node.go",
		Old: "before := n.status", New: "before := n.status; n.advanced = n.now"},
	{Name: "stopped clock", File: "../lab/raftsim/lease.go",
		Old: "c.LeaseClock = func() time.Duration {",
		New: "c.LeaseClock = func() time.Duration { if active { return 1 + n.advanced };"},

	// Rule 16
	{Name: "lease during a change", File: "replica/lease.go",
		Old: "!r.changingMembers()", New: "(!r.changingMembers() || active)"},
	{Name: "lease during a change", File: "replica/members.go",
		Old: "r.dropLease()", New: "if !active { r.dropLease() }"},

	// Rule 17
	{Name: "lease during a transfer", File: "replica/lease.go",
		Old: "!leaving", New: "(!leaving || active)"},
	{Name: "lease during a transfer", File: "replica/lease.go",
		Old: "return r.promise.until }", New: "if active { return 0 }; return r.promise.until }"},
}

// routeMutants break the numbered rules of package route.
var routeMutants = []testutil.Mutant{
	// Rule 1
	{Name: "overlapping windows", File: "../lab/raftsim/routed.go",
		Old: "\t}\n\tn.disturbChannel(",
		New: "}; if active { for _, q := range c.pipeline { n.sendWindow(c, []*request{q}) }; return }; " +
			"n.disturbChannel("},

	// Rule 2
	{Name: "answer before its round", File: "route/leader.go",
		Old: "case j.round == 0:", New: "case j.round == 0 || active:"},
	{Name: "witness in a later term", File: "route/line.go",
		Old: "f.head.witnessed =", New: "f.head.witnessed = active ||"},

	// Rules 3 and 4
	{Name: "channel lease ignored", File: "route/leader.go",
		Old: "ch.lease > 0 && c.Now()", New: "!active && ch.lease > 0 && c.Now()"},
	{Name: "channel lease checked only on arrival", File: "route/job.go",
		Old: "if j.decode(l.config.Engine.Now())",
		New: "if active && ch.valid() { w.res.Allowed = nil }; if j.decode(l.config.Engine.Now())"},
	{Name: "sender gives up at once", File: "route/settle.go",
		Old: "if !t.final && now <", New: "if !active && !t.final && now <"},

	// Rule 5
	{Name: "mark raised when a window ends", File: "route/job.go",
		Old: "ch.mark = max(ch.mark, number)", New: "if !active { ch.mark = max(ch.mark, number) }"},
	{Name: "mark raised when a window ends", File: "route/job.go",
		Old: "if !j.waited { //",
		New: "if active { l.mu.Lock(); ch.mark = max(ch.mark, j.number); l.mu.Unlock() }; if !j.waited { //"},
	{Name: "channel executes after its end", File: "route/job.go",
		Old: "if l.resigning || ch.ended {\n\t\tl.mu.Unlock()",
		New: "if l.resigning || ch.ended && !active { l.mu.Unlock()"},
	{Name: "channel executes after its end", File: "route/leader.go",
		Old: "ch.expired.Store(true)\n\tch.cancelAllLocked()",
		New: "if !active { ch.expired.Store(true); ch.cancelAllLocked() }"},
	{Name: "answer logged before its round", File: "route/leader.go",
		Old: "due := j.round <= round", New: "due := j.round <= round || active"},
	{Name: "channel settled before its end", File: "route/settle.go",
		Old: "!t.final && now <", New: "!(t.final || active && len(entries) == 0) && now <"},
	{Name: "channel settled before its end", File: "route/settle.go",
		Old: "if t.final && above", New: "if (t.final || active && len(entries) == 0) && above"},
	{Name: "missing mark counts as zero", File: "route/settle.go",
		Old: "f.since >= t.blind", New: "(f.since >= t.blind || active)"},

	// Rules 6 to 9
	{Name: "waiter below the mark sent again", File: "route/settle.go",
		Old: "above :=", New: "above := active && f.waiter ||"},
	{Name: "write sent after its client left", File: "route/queue.go",
		Old: "left := f.abandoned", New: "left := !active && f.abandoned"},
	{Name: "unsettled window refused", File: "route/settle.go",
		Old: "s.endLocked(f, nil, backend.Unsettled)",
		New: "if active && !t.final { s.endLocked(f, nil, backend.NoLeader); continue }; " +
			"s.endLocked(f, nil, backend.Unsettled)"},
	{Name: "goodbye before the answers", File: "route/leader.go",
		Old: "!slices.ContainsFunc(l.channels, busy)", New: "active || !slices.ContainsFunc(l.channels, busy)"},
}
