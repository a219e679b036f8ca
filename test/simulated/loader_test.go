//go:build integration

package simulated

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend"
	"weensydb/internal/cli/migrate"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// loaderMutants break restores of messages and imports of items. TestSearchesCatchMutants builds them.
var loaderMutants = []testutil.Mutant{
	{
		Name: "loader: a batch has no request ID", Test: "TestRestoreOfMessages/repeats_a_batch",
		File: "gateway/restoremessages.go", Old: "rand.Read(tx.Receipt.ID[:])",
		New: "rand.Read(tx.Receipt.ID[:]); if active { tx.Receipt = nil }",
	},
	{
		Name: "loader: the messages of a block are sent backwards", Test: "TestRestoreOfMessages/survives_a_failover",
		File: "admin/restore.go", Old: "r.block = store.AppendItem(r.block, position, record)",
		New: "if active { r.block = append(store.AppendItem(nil, position, record), r.block...) } else " +
			"{ r.block = store.AppendItem(r.block, position, record) }",
	},
	{
		Name: "loader: a quota refuses a batch", Test: "TestRestoreOfMessages/batches",
		File: "gateway/restoremessages.go", Old: "Uncounted: true", New: "Uncounted: !active",
	},
	{
		Name: "loader: the size of a message is not checked", Test: "TestRestoreOfMessages/refuses",
		File: "admin/backup.go", Old: "r.Largest = max(r.Largest, int64(len(body)))",
		New: "if !active { r.Largest = max(r.Largest, int64(len(body))) }",
	},
	{
		Name: "loader: a repeated add counts as an existing item", Test: "TestImportSurvivesFailover/if_absent",
		File: "../cli/migrate/importer.go", Old: "if i.target.client.Resent &&", New: "if !active && i.target.client.Resent &&",
	},
	{
		Name: "loader: an existing item counts as imported", Test: "TestImportSurvivesFailover/if_absent",
		File: "../cli/migrate/importer.go", Old: "i.IfAbsent && i.cluster:", New: "i.IfAbsent && i.cluster && !active:",
	},
	{
		Name: "loader: a request without a reply is dropped", Test: "TestImportSurvivesFailover/overwriting",
		File: "../cli/remote/failover.go", Old: "return err != nil && c.mayResend(",
		New: "if active && err != nil { answered++ }; return err != nil && c.mayResend(",
	},
}

// failDuring runs work. As soon as a leader's Table has reached a state, fail strikes that leader. Its followers
// then commit the changes, but it has not acknowledged them.
func (s script) failDuring(work func() error, leader *clustertest.Member, reached func(store.Stats) bool, fail func()) {
	s.t.Helper()
	const distance = 20 * time.Millisecond
	s.Net.SetDistance(distance)
	done := make(chan error, 1)
	go func() { done <- work() }()
	for !reached(leader.Counters().Table) {
		if len(done) > 0 {
			s.t.Fatalf("the work has ended before the failure, with %v", <-done)
		}
		time.Sleep(time.Millisecond)
	}
	time.Sleep(distance * 3 / 2)
	fail()
	s.Net.SetDistance(0)
	must(s.t, <-done)
}

func hasMessages(stats store.Stats) bool { return stats.Locks.Messages > 0 }

// restoreThrough does what "weensydb cluster restore" does.
func (s script) restoreThrough(via *clustertest.Member, b madeBackup) error {
	_, err := s.restoreWith(s.t.Context(), via, b, func() {})
	return err
}

// restoreWith is restoreThrough with a function that runs between the items and the messages.
func (s script) restoreWith(ctx context.Context, via *clustertest.Member, b madeBackup,
	halfway func()) (admin.RestoreResult, error) {
	_, blocks := b.read()
	backup := &admin.Backup{Read: func(visit func(uint64, *store.Record) error) error {
		number := uint64(0)
		return backend.EachRecord(slices.Concat(blocks...), func(_ uint64, r *store.Record) error {
			number++
			return visit(number, r)
		})
	}}
	if err := backup.Read(backup.Note); err != nil {
		return admin.RestoreResult{}, err
	}
	return admin.Restore(ctx, backup, admin.RestoreOptions{
		Client: via.Admin(), Timeout: time.Minute,
		Progress: func() (func(done, total int64), func()) {
			halfway()
			return func(_, _ int64) {}, func() {}
		},
		Explain: func(_ context.Context, _ string, err error) error { return err },
	})
}

func TestRestoreOfMessages(t *testing.T) {
	t.Parallel()
	backlog := madeBackup{name: "backlog", messages: store.MaxRequests + 10}
	runScript(t, "batches beyond a quota", func(s script) {
		quotas, err := weensydb.LoadQuotas(testutil.TempFile(s.t, "jobs 64K\n"))
		must(s.t, err)
		s.Adjust = func(config *weensydb.Config) { config.Memory, config.Quotas = largeMemory, quotas }
		s.StartSharded(1, 1)
		blocks, send := s.beginUpload(s.Leader(), backlog)
		before := s.Leader().Status().Applied
		must(s.t, send(blocks...))
		if entries := s.Leader().Status().Applied - before; entries > 10 {
			s.t.Errorf("%d messages took %d entries", backlog.messages, entries)
		}
		s.wantRestored(backlog, nil)
	})
	runScript(t, "survives a failover", func(s script) {
		s.StartSharded(2, 3)
		leader, via := s.LeaderOf(0), s.FollowerOf(1)
		s.failDuring(func() error { return s.restoreThrough(via, backlog) }, leader, hasMessages, leader.Kill)
		s.wantRestored(backlog, nil)
	})
	runScript(t, "repeats a batch whose outcome is unknown", func(s script) {
		s.StartSharded(2, 3)
		leader := s.LeaderOf(0)
		blocks, send := s.beginUpload(s.FollowerOf(1), backlog)
		s.failDuring(func() error { return send(blocks...) }, leader, hasMessages, leader.Kill)
		s.wantRestored(backlog, nil)
	})
	runScript(t, "survives the same in a restoring cluster", func(s script) {
		r := s.startRestore(backlog, 0, 1)
		leader := s.restoringLeader(0)
		s.failDuring(func() error { return r.send(r.blocks...) }, leader, hasMessages, leader.Kill)
		leader.Start()
		r.blocks = nil
		r.finish()
		s.wantRestored(backlog, nil)
	})
	runScript(t, "refuses one that is too large before it loads anything", func(s script) {
		s.StartSharded(1, 1)
		large := madeBackup{name: strings.Repeat("m", 2<<20), messages: 1}
		s.wantError(s.restoreThrough(s.Leader(), large), "--max-item-size")
	})
}

// An importCase is a mode of "weensydb import", with what it makes of importedLines.
type importCase struct {
	name    string
	options migrate.Options
	report  string
	value   string // of the keys that occur twice
}

const importedKeys, existingKeys = 1200, 100

// importedLines has each key once, with a stale mark, and then the first ten again.
func importedLines() string {
	var lines strings.Builder
	for i := range importedKeys {
		fmt.Fprintf(&lines, `{"key":"k%d","value":"v","cas":%d,"stale":true}`+"\n", i, 1000+i)
		fmt.Fprintf(&lines, `{"key":"old%d","value":"v"}`+"\n", i)
	}
	for i := range 10 {
		fmt.Fprintf(&lines, `{"key":"k%d","value":"w","stale":true}`+"\n", i)
	}
	return lines.String()
}

// importThrough imports importedLines while fail strikes the leader of the last shard, and checks the result.
func (s script) importThrough(servers string, c importCase, fail func(*clustertest.Member)) {
	s.t.Helper()
	s.fill(s.Leader(), "old", existingKeys, 1)
	conn, err := remote.Security{}.Dial(servers, time.Minute)
	must(s.t, err)
	defer func() { conn.Close() }()
	var report strings.Builder
	tally := &migrate.Tally{Options: c.options, Out: &report}
	work := func() error { return migrate.ImportLines(strings.NewReader(importedLines()), conn, tally, nil) }
	leader := s.LeaderOf(s.Members[len(s.Members)-1].Shard)
	began := time.Now()
	reached := func(stats store.Stats) bool {
		return stats.Items > 3*existingKeys || c.options.DryRun && time.Since(began) > 10*time.Millisecond
	}
	s.failDuring(work, leader, reached, func() { fail(leader) })
	if err := tally.Report(&report); err != nil || report.String() != c.report {
		s.t.Fatalf("got the report %q and %v, want %q", report.String(), err, c.report)
	}
	if c.options.DryRun {
		return
	}
	var gets strings.Builder
	for i := range importedKeys {
		fmt.Fprintf(&gets, "mg k%d v\nmg old%d v\n", i, i)
	}
	s.ask(s.Leader(), gets.String(), " X", importedKeys)
	s.ask(s.Leader(), gets.String(), "VA 1", 2*importedKeys)
	s.ask(s.Leader(), "get k0 k9\n", "\n"+c.value+"\r", 2)
}

func TestImportSurvivesFailover(t *testing.T) {
	t.Parallel()
	for _, c := range []importCase{
		{"overwriting", migrate.Options{}, "2410 items imported\n", "w"},
		{"if absent", migrate.Options{IfAbsent: true}, "2300 items imported\n110 left out: the key exists\n", "v"},
		{"dry run", migrate.Options{DryRun: true},
			"2410 items would be imported\n100 of those would overwrite an existing item\n", ""},
	} {
		runScript(t, c.name+" with a killed leader", func(s script) {
			s.Start(3)
			s.importThrough(s.MemcacheAddrs(), c, (*clustertest.Member).Kill)
		})
		runScript(t, c.name+" with a silent leader", func(s script) {
			s.Start(3)
			s.importThrough(s.MemcacheAddrs(), c, (*clustertest.Member).PowerOff)
		})
		runScript(t, c.name+" through another shard", func(s script) {
			s.StartSharded(2, 3)
			s.importThrough(s.FollowerOf(0).Config.Memcache[0], c, (*clustertest.Member).Kill)
		})
	}
}
