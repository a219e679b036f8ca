// Package bandwidth measures links for the detection of slow nodes in package limp, which does no I/O.
//
// A leader with long rounds cannot tell whether its link is slow or the load is too high for any link. The
// other voters therefore measure their own links, but only while that of the leader is in doubt.
package bandwidth

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/replica/limp"
)

const (
	// The sizes of a probe grow fourfold while it is fast, so a thin link carries only the smallest. In bytes.
	minProbe = 16 << 10
	maxProbe = 1 << 20

	probeInterval   = 5       // election timeouts between two measurements; a result is valid for twice as long
	usableBandwidth = 1 << 20 // bytes per second; only a slower link to the leader can explain lapsed channels
)

// A Meter measures the link to another voter, and counts what competes with the log for this node's link.
// It is safe for concurrent use.
type Meter struct {
	timeout  time.Duration
	call     Caller
	distance func(id uint64) time.Duration

	wanted  chan limp.Measurement // unbuffered, so a request during a measurement is dropped
	latest  atomic.Pointer[Sample]
	traffic atomic.Int64
}

// A Caller sends an administrative request to a node, and waits for the reply.
type Caller func(ctx context.Context, id uint64, request []byte) error

// A Sample is the result of a measurement.
type Sample struct {
	ToPeer   int64  // bytes per second
	CutOffIn uint64 // the term whose leader was much harder to reach, or 0
	expires  time.Time
}

// NewMeter returns a Meter for an election timeout. distance returns the round trip to a node without queues.
func NewMeter(timeout time.Duration, call Caller, distance func(id uint64) time.Duration) *Meter {
	return &Meter{timeout: timeout, call: call, distance: distance, wanted: make(chan limp.Measurement)}
}

// Request asks Run for a measurement. It does not block.
func (m *Meter) Request(wanted limp.Measurement) {
	select {
	case m.wanted <- wanted:
	default:
	}
}

// Current returns the latest result, or the zero value if there is no valid one.
func (m *Meter) Current() Sample {
	if s := m.latest.Load(); s != nil && time.Now().Before(s.expires) {
		return *s
	}
	return Sample{}
}

// Run serves the requests until ctx ends.
func (m *Meter) Run(ctx context.Context) {
	interval := probeInterval * m.timeout
	for {
		select {
		case wanted := <-m.wanted:
			sample := m.measure(ctx, wanted)
			sample.expires = time.Now().Add(2 * interval)
			m.latest.Store(&sample)
			if sample.CutOffIn == 0 {
				chans.Sleep(ctx, interval)
			} else { // the leader must not hand over for a fault that has ended
				chans.Sleep(ctx, m.timeout/2)
			}
		case <-ctx.Done():
			return
		}
	}
}

func (m *Meter) measure(ctx context.Context, wanted limp.Measurement) (s Sample) {
	began, peerTimeout := time.Now(), probeInterval*m.timeout
	var peerFirst time.Duration
	s.ToPeer, peerFirst = m.probe(ctx, wanted.Peer, peerTimeout, peerTimeout)
	if wanted.Leader == 0 || s.ToPeer == 0 {
		return s
	}
	// A distant leader needs several round trips even for the smallest probe, which says nothing about its link.
	handshake := max(10*m.distance(wanted.Leader), time.Microsecond)
	explainedByDistance := int64(minProbe / handshake.Seconds())
	slack := m.timeout/2 + handshake
	toLeader, _ := m.probe(ctx, wanted.Leader, slack+3*peerFirst, slack+3*time.Since(began))
	if toLeader < min(s.ToPeer/3, usableBandwidth, explainedByDistance) {
		s.CutOffIn = wanted.Term
	}
	return s
}

// probe returns a lower bound of the bandwidth to a node, in bytes per second, or 0. It sends status queries that
// are padded with spaces, which every version answers. first is the duration of the first query, mostly its
// handshake. firstTimeout limits that query, so that a link that drops large packets is detected early.
func (m *Meter) probe(ctx context.Context, id uint64, firstTimeout, limit time.Duration) (rate int64, first time.Duration) {
	const query = `{"forwarded":true}`
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	unanswered := time.AfterFunc(firstTimeout, cancel)
	defer unanswered.Stop()
	for size := minProbe; size <= maxProbe; size *= 4 {
		request := bytes.Repeat([]byte{' '}, size)
		copy(request, query)
		began := time.Now()
		if err := m.call(ctx, id, request); err != nil {
			break
		}
		took := max(time.Since(began), time.Microsecond)
		rate = int64(float64(size) / took.Seconds())
		if first == 0 {
			first = took
			unanswered.Stop()
		}
		if took > m.timeout/10+2*first {
			break
		}
	}
	return rate, first
}

// Traffic returns the bytes that have passed through the results of CountConn and CountReader.
func (m *Meter) Traffic() int64 { return m.traffic.Load() }

// CountConn wraps c, so that the bytes of both directions count as Traffic.
func (m *Meter) CountConn(c net.Conn) net.Conn { return countedConn{c, &m.traffic} }

// CountReader wraps r, so that its bytes count as Traffic.
func (m *Meter) CountReader(r io.Reader) io.Reader { return countedReader{r, &m.traffic} }

type countedConn struct {
	net.Conn
	total *atomic.Int64
}

func (c countedConn) NetConn() net.Conn          { return c.Conn }
func (c countedConn) Read(b []byte) (int, error) { return countedReader{c.Conn, c.total}.Read(b) }

func (c countedConn) Write(b []byte) (int, error) {
	c.total.Add(int64(len(b)))
	return c.Conn.Write(b)
}

type countedReader struct {
	io.Reader
	total *atomic.Int64
}

func (r countedReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.total.Add(int64(n))
	return n, err
}
