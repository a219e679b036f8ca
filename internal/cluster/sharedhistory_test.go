package cluster

import (
	"io"
	"math"
	"slices"
	"testing"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/backend/watch"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/store"
)

func TestHistorySurvivesAMemberThatStops(t *testing.T) {
	for failures, want := range []error{nil, nil, io.ErrUnexpectedEOF} {
		h := sharedHistory{historyReader{log: raft.NewMemoryStorage(), from: 7, limit: math.MaxUint64}, func(from uint64) (admin.RecordsPage, error) {
			if failures--; failures >= 0 {
				return admin.RecordsPage{}, io.ErrUnexpectedEOF
			}
			return admin.RecordsPage{First: from, Records: [][]byte{[]byte("record")}}, nil
		}}
		var got watch.Record
		if err := h.read(func(r watch.Record) bool { got = r; return false }); err != want || (got.Position == 7) != (want == nil) {
			t.Errorf("got %+v and %v, want %v", got, err, want)
		}
	}
}

func TestHistoryContinuesWithinAGap(t *testing.T) {
	record := &store.Record{Effects: []store.Effect{{Kind: store.Silent}}}
	data := (&group.Header{Version: group.MaxVersion, First: 1, Records: 9}).AppendTo(nil)
	data = group.AppendRecord(group.AppendRecord(group.AppendGap(data, 2), record), record)
	data = group.AppendRecord(group.AppendGap(data, 4), record)
	log := raft.NewMemoryStorage()
	log.Append([]*pb.Entry{{Index: new(uint64(1)), Data: data}})
	for _, local := range []raft.Storage{log, raft.NewMemoryStorage()} {
		for from := uint64(1); from < 10; from++ {
			h := sharedHistory{historyReader{log: local, from: from, limit: math.MaxUint64, shard: 1}, func(from uint64) (admin.RecordsPage, error) {
				return readPage(admin.RecordsRequest{From: from}, log, 1, 1), nil
			}}
			got, previous := []uint64{}, from-1
			err := h.read(func(r watch.Record) bool {
				continues := r.Previous == previous
				if previous = r.Position; continues {
					got = append(got, r.Position)
				}
				return continues
			})
			if want := slices.DeleteFunc([]uint64{3, 4, 9}, func(p uint64) bool { return p < from }); err != nil || !slices.Equal(got, want) {
				t.Errorf("from %d: %v, %v", from, got, err)
			}
		}
	}
}
