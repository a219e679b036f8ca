package cluster

import (
	"io"
	"math"
	"testing"

	"go.etcd.io/raft/v3"

	"weensydb/internal/watch"
)

func TestHistorySurvivesAMemberThatStops(t *testing.T) {
	for failures, want := range []error{nil, nil, io.ErrUnexpectedEOF} {
		h := sharedHistory{historyReader{log: raft.NewMemoryStorage(), from: 7, limit: math.MaxUint64}, func(from uint64) (recordsPage, error) {
			if failures--; failures >= 0 {
				return recordsPage{}, io.ErrUnexpectedEOF
			}
			return recordsPage{First: from, Records: [][]byte{[]byte("record")}}, nil
		}}
		var got watch.Record
		if err := h.read(func(r watch.Record) bool { got = r; return false }); err != want || (got.Position == 7) != (want == nil) {
			t.Errorf("got %+v and %v, want %v", got, err, want)
		}
	}
}
