package storage

import (
	"bytes"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/wal"
	"weensydb/sim"
)

func FuzzRecord(f *testing.F) {
	f.Add(uint64(0), byte(kindState), (&record{state: group.HardState{Term: 300, Vote: 1}}).AppendTo(nil))
	f.Add(uint64(1), byte(kindEntry), (&record{entry: round(1, 1, "key")}).AppendTo(nil))
	f.Add(uint64(1), byte(kindEntry), []byte{1, 1, 1, 1, 9})
	f.Fuzz(func(t *testing.T, stream uint64, kind byte, payload []byte) {
		from := wal.Record{Stream: stream, Index: 1, Kind: kind, Payload: payload}
		i := Inspector{replay: replay{meta: meta{Stream: 1}, outline: newOutline(point{})}}
		inspected := i.Record(from, func(Change) error { return nil })
		r, err := parseRecord(from)
		if err != nil {
			if inspected == nil {
				t.Fatal("the Inspector accepts a malformed record")
			}
			return
		}
		from.Payload = r.AppendTo(nil)
		again, err := parseRecord(from)
		if err != nil || len(from.Payload) != r.Size() || again.state != r.state || !equalEntries([]*pb.Entry{again.entry}, []*pb.Entry{r.entry}) {
			t.Fatalf("%+v became %+v: %v", r, again, err)
		}
	})
}

// FuzzReceive varies the contents of a snapshot, under valid checksums. Whatever Receive accepts
// can be installed and opened.
func FuzzReceive(f *testing.F) {
	valid := meta{Identity: testIdentity, Stream: 1, Checkpoint: checkpointAt(5, 1)}
	f.Add(valid.encode(), itemBlock("key"))
	f.Add([]byte(`{"stream":1}`), []byte{0})
	f.Fuzz(func(t *testing.T, meta, block []byte) {
		if len(block) == 0 || len(meta) > wal.MaxMeta {
			t.Skip("no snapshot has an empty block or so much metadata")
		}
		m := newMember(t, sim.NewDisk(1), testIdentity)
		r, err := m.Receive(bytes.NewReader(rawSnapshot(true, meta, block)))
		if err != nil {
			return
		}
		m.save(group.Write{Install: &r.Checkpoint})
		must(t, m.Close())
		m.reopen(m.disk.Crash())
		if got := m.Newest(); !bytes.Equal(got.Encode(), r.Checkpoint.Encode()) {
			t.Fatalf("%+v was installed as %+v", r.Checkpoint, got)
		}
	})
}
