package transport

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"sync"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/textio"
)

// The sender of a snapshot writes one frame, with the size in 8 bytes and the MsgSnap as protobuf,
// and then the bytes. The receiver writes empty frames while it works, and then one with its result:
// a byte, and the text of the error if that is snapshotFailed.
const (
	snapshotDone   = 0
	snapshotFailed = 1

	maxSnapshotMessage = 1 << 20 // bytes
)

// idle is how long a snapshot may make no progress. It allows for a slow disk on either side.
func (t *Transport) idle() time.Duration { return 10 * t.silence() }

// SendSnapshot sends a MsgSnap and size bytes on a connection of their own, and returns the
// result of the receiver's Handler.
func (t *Transport) SendSnapshot(ctx context.Context, m *pb.Message, size int64, body io.Reader) error {
	header, err := proto.MarshalOptions{}.MarshalAppend(binary.BigEndian.AppendUint64(nil, uint64(size)), m)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	c, err := t.dialPeer(ctx, kindSnapshot, m.GetTo())
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, c.close)()
	result := make(chan error, 1)
	go func() {
		result <- awaitResult(c, t.silence())
		c.close() // ends the copy after a refusal
	}()
	out := &patient{c: c, idle: t.idle()}
	c.SetWriteDeadline(time.Now().Add(out.idle))
	if out.err = c.writeFrame(header); out.err == nil {
		_, err = io.CopyN(out, body, size)
	}
	// After any other write error, the receiver's result has the reason.
	if err != nil && (out.err == nil || errors.Is(out.err, os.ErrDeadlineExceeded)) {
		c.close()
		<-result
	} else {
		err = <-result
	}
	if err != nil {
		return fmt.Errorf("sending a snapshot to node %d: %w", m.GetTo(), cmp.Or(ctx.Err(), err))
	}
	return nil
}

func awaitResult(c *conn, silence time.Duration) error {
	for {
		c.SetReadDeadline(time.Now().Add(2 * silence))
		switch frame, err := readFrame(c, maxEnvelope); {
		case err != nil:
			return err
		case len(frame) == 0:
		case frame[0] == snapshotDone:
			return nil
		default:
			return errors.New(textio.Line(string(frame[1:])))
		}
	}
}

func (t *Transport) receiveSnapshot(c *conn, from uint64) {
	in := &patient{c: c, idle: t.idle()}
	m, size, err := readSnapshotHeader(in)
	if err == nil {
		err = validate(m, from, t.Identity.Node, true)
	}
	if errors.Is(err, errInvalid) {
		t.warn("peer connection closed", c.RemoteAddr(), err)
	}
	if err == nil {
		stop := t.keepAlive(c)
		err = t.Handler.Snapshot(m, size, &snapshotBody{in, size})
		stop()
	}
	result := []byte{snapshotDone}
	if err != nil {
		result = append([]byte{snapshotFailed}, textio.Excerpt(err.Error(), maxEnvelope/8)...)
	}
	c.SetWriteDeadline(time.Now().Add(t.silence()))
	c.writeFrame(result)
	c.closeGently(t.silence())
}

func readSnapshotHeader(r io.Reader) (*pb.Message, int64, error) {
	frame, err := readFrame(r, maxSnapshotMessage)
	if err != nil {
		return nil, 0, err
	}
	m := new(pb.Message)
	if len(frame) < 8 || binary.BigEndian.Uint64(frame) > math.MaxInt64 || proto.Unmarshal(frame[8:], m) != nil {
		return nil, 0, fmt.Errorf("%w: malformed snapshot header", errInvalid)
	}
	return m, int64(binary.BigEndian.Uint64(frame)), nil
}

// keepAlive writes empty frames to c until stop is called.
func (t *Transport) keepAlive(c *conn) (stop func()) {
	done := make(chan struct{})
	var writer sync.WaitGroup
	writer.Go(func() {
		for !chans.ClosedWithin(done, t.Timeout/4) {
			c.SetWriteDeadline(time.Now().Add(t.idle()))
			c.writeFrame(nil)
		}
	})
	return func() {
		close(done)
		writer.Wait()
	}
}

// A patient connection limits the time of each read and write, but not the total.
type patient struct {
	c    *conn
	idle time.Duration
	err  error // of the last write
}

func (p *patient) Read(b []byte) (int, error) {
	p.c.SetReadDeadline(time.Now().Add(p.idle))
	return p.c.Read(b)
}

func (p *patient) Write(b []byte) (n int, err error) {
	p.c.SetWriteDeadline(time.Now().Add(p.idle))
	n, p.err = p.c.Write(b)
	return n, p.err
}

// A snapshotBody reads the announced number of bytes, and fails if there are fewer.
type snapshotBody struct {
	r    io.Reader
	left int64
}

func (s *snapshotBody) Read(b []byte) (int, error) {
	if s.left == 0 {
		return 0, io.EOF
	}
	n, err := s.r.Read(b[:min(int64(len(b)), s.left)])
	if s.left -= int64(n); err == io.EOF && s.left > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
