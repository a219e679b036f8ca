package health

import (
	"encoding/json"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/backend/counters"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/ssd"
	"weensydb/internal/storage/store"
)

func at(seconds int) time.Time { return time.Unix(2e9+int64(seconds), 0) }

// expect compares conditions with a list such as "no_leader; disk_low node 2".
func expect(t *testing.T, step any, conditions []Condition, want string) {
	t.Helper()
	var got []string
	for _, c := range conditions {
		if got = append(got, strings.TrimSpace(c.Name+" "+c.Where)); c.Summary == "" || c.Advice == "" {
			t.Errorf("%+v lacks a text", c)
		}
	}
	if strings.Join(got, "; ") != want {
		t.Errorf("%+v: got %q, want %q", step, got, want)
	}
}

func TestMemory(t *testing.T) {
	database, follower, cache := Local{}, Local{}, Local{Evicts: true}
	for _, step := range []struct {
		second, percent, refused int
		want                     string
	}{
		{0, 89, 0, ""}, {1, 90, 0, MemoryLow}, {2, 86, 0, MemoryLow}, {3, 84, 0, ""}, {4, 89, 0, ""},
		{5, 99, 1, MemoryFull}, {6, 97, 1, MemoryFull}, {900, 99, 1, MemoryFull}, {901, 97, 1, MemoryLow},
		{902, 10, 2, MemoryFull}, {903, 10, 2, ""}, // freed just after a refusal
		{904, 60, 3, MemoryFull}, {960, 60, 3, MemoryFull}, {965, 60, 3, ""}, // a large item
	} {
		db := &counters.DB{Table: store.Stats{Limit: 120, Bytes: 100, Live: int64(step.percent), Refused: uint64(step.refused)}}
		expect(t, step, database.Check(at(step.second), db, true), step.want)
		expect(t, step, follower.Check(at(step.second), db, false), "")
		expect(t, step, cache.Check(at(step.second), db, true), "")
	}
}

func TestFullMemoryIsAttributed(t *testing.T) {
	tiny := lock.Stats{Grants: 1, MessageBytes: 1, MessageMemory: 90}
	for _, c := range []struct {
		items int64
		locks lock.Stats
		want  string
	}{
		{100, lock.Stats{Grants: 1}, "Delete items"},
		{40, lock.Stats{}, "Delete items"}, // large buffers
		{10, tiny, "is messages"},
		{10, lock.Stats{Grants: 1, MessageMemory: 45, ResultBytes: 40}, "is messages"},
		{10, lock.Stats{Grants: 1, MessageMemory: 40, ResultBytes: 45}, "request IDs"},
		{10, lock.Stats{Grants: 1000, MessageMemory: 15, ResultBytes: 20}, "holds locks"},
	} {
		table := store.Stats{Limit: 120, Bytes: c.items, Live: c.items, Locks: c.locks, Refused: 1}
		if got := new(Local).Check(at(0), &counters.DB{Table: table}, true); !strings.Contains(got[0].Advice, c.want) {
			t.Errorf("%+v: %v", c, got)
		}
	}
	low := store.Stats{Limit: 120, Free: 9, Locks: tiny}
	expect(t, "before a refusal", new(Local).Check(at(0), &counters.DB{Table: low}, true), MemoryLow)
}

func TestRequestIDs(t *testing.T) {
	var leader, follower Local
	for _, step := range []struct {
		second, percent  int
		refused, results uint64
		want             string
	}{
		{0, 10, 0, 0, ""},
		{1, 10, 0, 1, RequestIDsFull}, {2, 10, 1, 1, RequestIDsFull}, // read between the two counts
		{3, 91, 5, 5, MemoryLow + "; " + RequestIDsFull},
		{62, 10, 5, 5, RequestIDsFull}, {63, 10, 5, 5, ""},
		{64, 99, 7, 6, MemoryFull + "; " + RequestIDsFull},
		{65, 10, 7, 7, RequestIDsFull}, {66, 10, 8, 7, RequestIDsFull}, // the difference has dipped
	} {
		stats := store.Stats{Limit: 120, Bytes: 100, Live: int64(step.percent), Refused: step.refused, RefusedResults: step.results}
		expect(t, step, leader.Check(at(step.second), &counters.DB{Table: stats}, true), step.want)
		expect(t, step, follower.Check(at(step.second), &counters.DB{Table: stats}, false), "")
	}
}

func TestOverload(t *testing.T) {
	var dropped atomic.Uint64
	l := Local{Dropped: &dropped}
	for _, step := range []struct {
		second  int
		dropped uint64
		want    string
	}{{0, 0, ""}, {1, 3, ""}, {2, 4, Overloaded}, {6, 4, Overloaded}, {7, 4, ""}, {8, 5, ""}} {
		dropped.Store(step.dropped)
		db := &counters.DB{Table: store.Stats{Limit: 120, Bytes: 100}}
		expect(t, step, l.Check(at(step.second), db, false), step.want)
	}
}

func TestSaturatedCPU(t *testing.T) {
	var delayed atomic.Uint64
	l := Local{Delayed: &delayed}
	for second, step := range []struct {
		delayed uint64
		want    string
	}{{1, ""}, {1, ""}, {2, ""}, {3, CPUSaturated}, {4, CPUSaturated}, {4, ""}, {5, ""}} {
		delayed.Store(step.delayed)
		expect(t, step, l.Check(at(second), &counters.DB{}, false), step.want)
	}
}

func TestDisk(t *testing.T) {
	var l Local
	for _, step := range []struct {
		free, size, data int64 // MiB
		want             string
	}{
		{0, 0, 0, ""}, {101, 1000, 0, ""}, {99, 1000, 0, DiskLow}, {140, 1000, 0, DiskLow}, {160, 1000, 0, ""},
		{5000, 1e6, 0, ""}, {5000, 1e6, 3000, DiskLow}, {1000, 1e6, 0, DiskLow},
	} {
		var f finding
		l.checkDisk(&f, &counters.DB{Log: &counters.Log{}, Table: store.Stats{Live: step.data << 20}}, step.free<<20, step.size<<20)
		expect(t, step, f, step.want)
	}
}

func TestAllLocalConditions(t *testing.T) {
	var l Local
	db := &counters.DB{
		Table: store.Stats{Refused: 1 << 60, RefusedResults: 1 << 59, PreparedSince: 1}, Now: 60_001,
		Log: &counters.Log{Full: true, SnapshotFailed: true}, SSD: &ssd.Stats{WriteErrors: 1},
	}
	f := finding(l.Check(at(0), db, true))
	checkCertificate(&f, at(1), at(0), time.Hour)
	expect(t, "at first", f, "memory_full; request_ids_full; disk_full; snapshot_failed; transaction_stuck; ssd_failing; certificate_expiring")
	if encoded, _ := json.Marshal(f); len(encoded) > 2<<10 {
		t.Errorf("they take %d bytes, and a peer refuses a report of more than 4 KiB", len(encoded))
	}
	db.Log, db.Table.PreparedSince = &counters.Log{}, 2
	expect(t, "a minute later", l.Check(at(60), db, true), "")
}

func TestTransientConditionsAppearIfTheyLast(t *testing.T) {
	found := []Condition{UnreachedEmpty}
	m := NewMonitor(slog.New(slog.DiscardHandler), func(time.Time) []Condition { return found })
	for _, step := range []struct {
		second int
		shown  string
	}{{0, ""}, {29, ""}, {30, ShardUnavailable}} {
		m.Check(at(step.second))
		expect(t, step, m.Report().Conditions, step.shown)
	}
}

func TestMonitor(t *testing.T) {
	var log strings.Builder
	var found finding
	m := NewMonitor(slog.New(slog.NewTextHandler(&log, nil)), func(time.Time) []Condition { return found })
	for _, step := range []struct {
		second               int
		found, shown, logged string
	}{
		{0, MemoryLow, MemoryLow, "condition=memory_low severity=warning advice=act"}, {1, "", MemoryLow, ""}, {2, MemoryLow, MemoryLow, ""},
		{3, MemoryFull, MemoryFull, "condition=memory_full"}, {4, MemoryLow, MemoryFull, ""}, {6, "", "", `resolved" condition=memory_full`},
		{7, NoLeader, NoLeader, ""}, {8, "", "", ""}, // an election
		{9, NoLeader, NoLeader, ""}, {12, NoLeader, NoLeader, "WARN"}, {13, "", NoLeader, ""}, {15, "", "", "resolved"},
	} {
		if found = nil; step.found != "" {
			found.add(step.found, Warning, "trouble", "act")
		}
		log.Reset()
		m.Check(at(step.second))
		expect(t, step, m.Report().Conditions, step.shown)
		if got := log.String(); !strings.Contains(got, step.logged) || strings.Count(got, "\n") != min(1, len(step.logged)) {
			t.Errorf("%+v: logged %q", step, got)
		}
	}
}

func TestCausesKeepAnUnrelatedCause(t *testing.T) {
	expect(t, "with a claim", Causes(append(new(Judge).CheckGroup(at(0), Group{}), Claimed("a:1"))), "no_leader; shard_unavailable")
}

func TestEvictableItemsDoNotFillMemory(t *testing.T) {
	var l Local
	for second, step := range []struct {
		evictable, refused int
		want               string
	}{{99, 0, ""}, {20, 0, ""}, {5, 0, MemoryLow}, {0, 1, MemoryFull}, {99, 1, ""}} {
		table := store.Stats{Limit: 120, Bytes: 100, Live: 99, Eviction: store.EvictExpiring, Evictable: int64(step.evictable), Refused: uint64(step.refused)}
		expect(t, step, l.Check(at(second), &counters.DB{Table: table}, true), step.want)
	}
}
