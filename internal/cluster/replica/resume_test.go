package replica

import (
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
)

type countingStorage struct {
	Storage
	read int // entries
}

func (s *countingStorage) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	entries, err := s.Storage.Entries(lo, hi, maxSize)
	s.read += len(entries)
	return entries, err
}

func TestFirstStepDoesNotReadTheLog(t *testing.T) {
	const last = uint64(1000)
	n := newNetwork(t, 3)
	x := n.nodes[0]
	for index := uint64(2); index <= last; index++ {
		n.check(x.Append([]*pb.Entry{{Index: new(index), Term: new(uint64(1))}}))
	}
	n.check(x.SetHardState(&pb.HardState{Term: new(uint64(1)), Commit: new(last)}))
	config, storage := x.config, &countingStorage{Storage: x.config.Storage}
	config.Storage = storage
	restarted, err := New(config)
	n.check(err)
	restarted.Advance()
	if storage.read != 0 || x.job.Last != last {
		t.Errorf("the step has read %d entries, and the Table is to be loaded up to %d", storage.read, x.job.Last)
	}
}
