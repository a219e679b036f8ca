package cluster

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync/atomic"
	"time"

	"weensydb/internal/chans"
	"weensydb/internal/cluster/replica"
)

// A leader with long rounds cannot tell whether its link is slow or the load is too high for any link. The
// other voters therefore measure their own links, but only while that of the leader is in doubt.

// The sizes of a probe grow fourfold while it is fast, so a thin link carries only the smallest. In bytes.
const (
	minProbe = 16 << 10
	maxProbe = 1 << 20
)

// probeInterval is the pause between two measurements, in election timeouts. A result is valid for twice as long.
const probeInterval = 5

// A link to the leader can be the reason for lapsed channels only below this rate, in bytes per second.
const usableBandwidth = 1 << 20

// A bandwidthMeter measures the link to another voter, and counts what competes with the log for this node's link.
type bandwidthMeter struct {
	wanted  chan replica.Measurement // unbuffered, so a request during a measurement is dropped
	latest  atomic.Pointer[bandwidthSample]
	traffic atomic.Int64 // bytes of channels and sent snapshots
}

type bandwidthSample struct {
	toPeer   int64  // bytes per second
	cutOffIn uint64 // the term whose leader was much harder to reach, or 0
	expires  time.Time
}

// request does not block.
func (m *bandwidthMeter) request(wanted replica.Measurement) {
	select {
	case m.wanted <- wanted:
	default:
	}
}

// current returns the latest result, or the zero value if there is no valid one.
func (m *bandwidthMeter) current() bandwidthSample {
	if s := m.latest.Load(); s != nil && time.Now().Before(s.expires) {
		return *s
	}
	return bandwidthSample{}
}

// cutOff implements replica.Config.CutOff.
func (n *Node) cutOff(term uint64) bool {
	return n.router.CutOff(term) || term != 0 && n.bandwidth.current().cutOffIn == term
}

// measureBandwidth serves the requests of the bandwidthMeter until the node stops.
func (n *Node) measureBandwidth() {
	interval := probeInterval * n.config.patience()
	for {
		select {
		case wanted := <-n.bandwidth.wanted:
			sample := n.measure(wanted)
			sample.expires = time.Now().Add(2 * interval)
			n.bandwidth.latest.Store(&sample)
			if sample.cutOffIn == 0 {
				chans.Sleep(n.life, interval)
			} else { // the leader must not hand over for a fault that has ended
				chans.Sleep(n.life, n.config.patience()/2)
			}
		case <-n.life.Done():
			return
		}
	}
}

func (n *Node) measure(wanted replica.Measurement) (s bandwidthSample) {
	began, peerTimeout := time.Now(), probeInterval*n.config.patience()
	var peerFirst time.Duration
	s.toPeer, peerFirst = n.probe(wanted.Peer, peerTimeout, peerTimeout)
	if wanted.Leader == 0 || s.toPeer == 0 {
		return s
	}
	// A distant leader needs several round trips even for the smallest probe, which says nothing about its link.
	handshake := max(10*n.view.distance(wanted.Leader), time.Microsecond)
	explainedByDistance := int64(minProbe / handshake.Seconds())
	slack := n.config.patience()/2 + handshake
	toLeader, _ := n.probe(wanted.Leader, slack+3*peerFirst, slack+3*time.Since(began))
	if toLeader < min(s.toPeer/3, usableBandwidth, explainedByDistance) {
		s.cutOffIn = wanted.Term
	}
	return s
}

// probe returns a lower bound of the bandwidth to a node, in bytes per second, or 0. It sends status queries that
// are padded with spaces, which every version answers. first is the duration of the first query, mostly its
// handshake. firstTimeout limits that query, so that a link that drops large packets is detected early.
func (n *Node) probe(id uint64, firstTimeout, timeout time.Duration) (rate int64, first time.Duration) {
	const query = `{"forwarded":true}`
	ctx, cancel := context.WithTimeout(n.life, timeout)
	defer cancel()
	unanswered := time.AfterFunc(firstTimeout, cancel)
	defer unanswered.Stop()
	for size := minProbe; size <= maxProbe; size *= 4 {
		request := bytes.Repeat([]byte{' '}, size)
		copy(request, query)
		began := time.Now()
		if _, err := n.config.dialer().Call(ctx, n.transport.Address(id), n.identity.Cluster, request); err != nil {
			break
		}
		took := max(time.Since(began), time.Microsecond)
		rate = int64(float64(size) / took.Seconds())
		if first == 0 {
			first = took
			unanswered.Stop()
		}
		if took > n.config.patience()/10+2*first {
			break
		}
	}
	return rate, first
}

// A countedConn adds the bytes of both directions to a total.
type countedConn struct {
	net.Conn
	total *atomic.Int64
}

func (c countedConn) NetConn() net.Conn { return c.Conn }

func (c countedConn) Read(b []byte) (int, error) {
	return countedReader{c.Conn, c.total}.Read(b)
}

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
