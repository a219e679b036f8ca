package transport

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"weensydb/internal/testutil"
)

func snapshotMessage() *pb.Message {
	m := appendOf(0)
	m.Type, m.Snapshot = pb.MsgSnap.Enum(), &pb.Snapshot{
		Data:     []byte("checkpoint"),
		Metadata: &pb.SnapshotMetadata{Index: new(uint64(5)), Term: new(uint64(2)), ConfState: &pb.ConfState{Voters: []uint64{1, 2}}},
	}
	return m
}

// snapshotTo returns a patient node whose peer passes snapshots to receive.
func snapshotTo(t *testing.T, receive func(*pb.Message, int64, io.Reader) error) *node {
	t.Parallel()
	a, b := newPairOfNodes(t)
	patiently(a, b)
	b.snapshot = receive
	startPair(t, a, b)
	return a
}

func endless() io.Reader { return rand.NewChaCha8([32]byte{}) }

func TestSnapshotWithASlowReceiver(t *testing.T) {
	t.Parallel()
	const size = 1<<20 + 1
	a, b := newPairOfNodes(t)
	b.snapshot = func(m *pb.Message, n int64, body io.Reader) error {
		got, err := io.ReadAll(body)
		if err != nil {
			return err
		}
		want, _ := io.ReadAll(io.LimitReader(endless(), size))
		if n != size || !bytes.Equal(got, want) || !proto.Equal(m, snapshotMessage()) {
			t.Errorf("received %d of %d bytes with %v", len(got), n, m)
		}
		time.Sleep(1200 * time.Millisecond) // longer than the sender accepts silence
		return nil
	}
	startPair(t, a, b)
	// A stall of this process can hold up the keep-alives.
	testutil.Retry(t, func() error { return a.SendSnapshot(t.Context(), snapshotMessage(), size, endless()) })
}

func TestSnapshotIsRefusedEarly(t *testing.T) {
	a := snapshotTo(t, func(*pb.Message, int64, io.Reader) error { return errors.New("disk full") })
	err := a.SendSnapshot(t.Context(), snapshotMessage(), math.MaxInt64, endless())
	if err == nil || !strings.Contains(err.Error(), "disk full") {
		t.Errorf("got %v", err)
	}
	m := snapshotMessage()
	m.Snapshot.Metadata.ConfState = nil
	if err := a.SendSnapshot(t.Context(), m, 0, nil); err == nil || !strings.Contains(err.Error(), "without voters") {
		t.Errorf("an invalid message: %v", err)
	}
}

func TestTruncatedSnapshotFailsOnBothSides(t *testing.T) {
	received := make(chan error, 1)
	a := snapshotTo(t, func(_ *pb.Message, _ int64, body io.Reader) error {
		_, err := io.ReadAll(body)
		received <- err
		return err
	})
	if a.SendSnapshot(t.Context(), snapshotMessage(), 10, strings.NewReader("short")) == nil || <-received == nil {
		t.Error("one side has no error")
	}
}

func TestSnapshotIsCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	a := snapshotTo(t, func(*pb.Message, int64, io.Reader) error {
		cancel()
		<-t.Context().Done()
		return nil
	})
	if err := a.SendSnapshot(ctx, snapshotMessage(), math.MaxInt64, endless()); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}
