package cli

import (
	"fmt"
	"path/filepath"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/storage/store"
)

func TestMemberDirectory(t *testing.T) {
	dir := newDirectory(t, true)
	o := storage.Options{Dir: dir, Memory: 16 << 20}
	id, err := storage.Init(o, "a:1")
	if err != nil {
		t.Fatal(err)
	}
	s, err := storage.Open(o)
	if err != nil {
		t.Fatal(err)
	}
	h := group.Header{Version: group.FirstVersion, First: 11, Records: 1}
	data := group.AppendRecord(h.AppendTo(nil), &store.Record{Effects: []store.Effect{{Kind: store.Remove, Key: []byte("k")}}})
	s.Save(group.Write{Number: 1, State: group.HardState{Term: 3, Vote: 1, Commit: 1}, Entries: []*pb.Entry{{Index: new(uint64(2)), Term: new(uint64(3)), Data: data}}})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	says(t, 0, fmt.Sprintf("; node 1 of cluster %016x, up to entry 2 of term 3\n", id.Cluster), "verify", dir)
	says(t, 0, `
node      1 at a:1
term      3, voted for node 1
snapshot  entry 1 of term 1, position 10, voters [1]
entries   2 to 2, committed at least up to 1
`, "inspect", dir)
	says(t, 0, `{"position":11,"index":2,"term":3,"segment":1,`, "inspect", "--records", dir)

	snapshot := filepath.Join(dir, "0000000000000010.snap")
	says(t, 1, "not a backup", "verify", snapshot)
	says(t, 1, "not a backup", "restore", snapshot, t.TempDir())

	overwrite(t, dir, firstSegment, 110, "xx")
	says(t, 1, "this is a cluster member: move the directory away", "verify", dir)
}
