package engine

import (
	"strings"
	"testing"

	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
	"weensydb/sim"
)

// TestFencedTransactionIsSynced: a transaction that has to do with locks or mailboxes is on
// disk before it is answered, in every mode, as they are.
func TestFencedTransactionIsSynced(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	for seed := range uint64(5) {
		disk := sim.NewDisk(seed)
		db := openNode(t, wire.Memcache, wal.Options{FS: disk, Mode: wal.None})
		said := tellnet(t, db, "lock a 3600000\r\n", 1) + "; " + tellnet(t, db, "begin\r\nfence a 1\r\nset k 0 0 1\r\nx\r\ncommit\r\n", 6)
		if !strings.HasPrefix(said, "LOCKED 1 ") || !strings.Contains(said, "; COMMITTED") {
			t.Fatal(said)
		}
		after := openNode(t, wire.Memcache, wal.Options{FS: disk.Crash(), Mode: wal.None})
		if err := do(t.Context(), after.Calls, getRequest("k")); err != nil {
			t.Fatalf("seed %d: after a crash: %v", seed, err)
		}
	}
}

// TestTransactionNumbers: the number of a transaction is not smaller than that of one before,
// also if a crash has lost what had made it large.
func TestTransactionNumbers(t *testing.T) {
	disk := sim.NewDisk(1)
	db := openNode(t, wire.Memcache, wal.Options{FS: disk, Mode: wal.None})
	number := func(db node) uint64 {
		tx := store.Transaction{Requests: make([]store.Request, 1), Outcomes: make([]store.Outcome, 1)}
		tx.Requests[0].Key = []byte("k")
		var res store.Result
		if db.Execute(&store.Request{Op: store.Transact, Tx: &tx}, &res, nil); res.Status != store.OK {
			t.Fatal(res.Status)
		}
		return tx.Number
	}
	for range 100 {
		if err := do(t.Context(), db.Calls, setRequest("k", nil)); err != nil {
			t.Fatal(err)
		}
	}
	before := number(db)
	if after := number(openNode(t, wire.Memcache, wal.Options{FS: disk.Crash(), Mode: wal.None})); after < before {
		t.Errorf("%d comes after %d", after, before)
	}
}
