package group

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/storage/store"
)

// roundOf returns a round that stores the keys from a position on.
func roundOf(first uint64, clock int64, keys ...string) []byte {
	h := Header{Version: FirstVersion, First: first, Records: uint64(len(keys)), NextID: 300, Clock: clock}
	data := h.AppendTo(nil)
	for _, key := range keys {
		data = AppendRecord(data, &store.Record{Effects: []store.Effect{{Kind: store.Put, Key: []byte(key)}}})
	}
	return data
}

func emptyTable(t testing.TB) *store.Table {
	arena := store.NewArena(16<<20, 1<<10)
	t.Cleanup(func() { arena.Close() })
	return store.New(store.Options{Log: store.NewCounter(0), Arena: arena, MaxItemSize: 1 << 10})
}

func entryAt(index uint64, data []byte) *pb.Entry {
	return &pb.Entry{Index: &index, Term: new(uint64(4)), Data: data}
}

func TestHeaderFormat(t *testing.T) {
	const stored = "\x02\x07\x00\xac\x02\x09"
	if got := roundOf(7, 9); string(got) != stored {
		t.Errorf("%q", got)
	}
	h, records, err := ParseEntry([]byte(stored + "rest"))
	if h != (Header{2, 7, 0, 300, 9}) || string(records) != "rest" || err != nil {
		t.Errorf("%+v, %q, %v", h, records, err)
	}
	for n := range len(stored) {
		if _, _, err := ParseEntry([]byte(stored[:n])); !errors.Is(err, ErrEntry) {
			t.Errorf("%d bytes: %v", n, err)
		}
	}
}

func TestCheckpointFormat(t *testing.T) {
	const stored = `{"cursor":{"index":1,"term":2,"position":3,"next_id":4,"clock":5},` +
		`"membership":{"version":2,"last_id":9,"members":[{"id":6,"address":"a:1","memory":7,"max_version":2,"token":8}],` +
		`"voters":[6],"learners":[7],"outgoing":[8],"learners_next":[9]},"image":{"Position":10,"Floor":11,"FlushDue":12,"Clock":13}}`
	want := Checkpoint{
		Cursor: Cursor{Index: 1, Term: 2, Position: 3, NextID: 4, Clock: 5},
		Membership: Membership{
			Version: 2, LastID: 9, Members: []Member{{ID: 6, Address: "a:1", Memory: 7, MaxVersion: 2, Token: 8}},
			Voters: []uint64{6}, Learners: []uint64{7}, Outgoing: []uint64{8}, LearnersNext: []uint64{9},
		},
		Image: store.Image{Position: 10, Floor: 11, FlushDue: 12, Clock: 13},
	}
	if got, err := ParseCheckpoint([]byte(stored)); err != nil || !reflect.DeepEqual(got, want) || string(want.Encode()) != stored {
		t.Errorf("%+v, %v; encoded as %s", got, err, want.Encode())
	}
	for _, want.Membership.Version = range []int{FirstVersion - 1, MaxVersion + 1} {
		_, checkpoint := ParseCheckpoint(want.Encode())
		_, membership := ParseMembership(want.Membership.Encode())
		_, _, entry := ParseEntry((&Header{Version: want.Membership.Version}).AppendTo(nil))
		if checkpoint == nil || membership == nil || entry == nil {
			t.Errorf("version %d: %v, %v, %v", want.Membership.Version, checkpoint, membership, entry)
		}
	}
}

func TestApplySkipsWhatTheSnapshotHolds(t *testing.T) {
	table := emptyTable(t)
	checkpoint := Checkpoint{Cursor: Cursor{Index: 1}, Image: store.Image{Position: 2, Clock: 50}}
	c := checkpoint.Start()
	if err := c.Apply(table, entryAt(2, roundOf(1, 90, "a"))); err != nil || c.Clock != 50 {
		t.Fatalf("%+v, %v", c, err)
	}
	if err := errors.Join(c.Apply(table, entryAt(3, roundOf(2, 60, "b", "c"))), c.Apply(table, entryAt(4, nil))); err != nil {
		t.Fatal(err)
	}
	if want := (Cursor{Index: 4, Term: 4, Position: 3, NextID: 300, Clock: 60, Through: 2}); c != want || table.Stats().Items != 1 || table.Clock(0) != 60 {
		t.Errorf("%+v with %d items at %d", c, table.Stats().Items, table.Clock(0))
	}
}

func TestApplyRefuses(t *testing.T) {
	valid := roundOf(1, 0, "a")
	for _, test := range []struct {
		entry *pb.Entry
		want  string
	}{
		{entryAt(2, valid), "entry 2 follows entry 0"},
		{entryAt(1, roundOf(2, 0, "a")), "out of sequence"},
		{entryAt(1, valid[:len(valid)-1]), ErrEntry.Error()},
		{entryAt(1, append(roundOf(1, 0, "a"), 0)), ErrEntry.Error()},
	} {
		var c Cursor
		if err := c.Apply(emptyTable(t), test.entry); err == nil || !strings.Contains(err.Error(), test.want) || c != (Cursor{}) {
			t.Errorf("%+v, %v, want %q", c, err, test.want)
		}
	}
}

// FuzzApply checks that a follower, which applies an entry, and a leader, which only reads its
// header, reach the same Cursor.
func FuzzApply(f *testing.F) {
	f.Add(roundOf(1, 5, "a", "b"))
	f.Add(roundOf(1, 5))
	f.Fuzz(func(t *testing.T, data []byte) {
		var follower, leader Cursor
		if follower.Apply(emptyTable(t), entryAt(1, data)) != nil {
			return
		}
		if err := leader.Apply(nil, entryAt(1, data)); err != nil || leader != follower {
			t.Fatalf("the leader is at %+v (%v), the follower at %+v", leader, err, follower)
		}
	})
}
