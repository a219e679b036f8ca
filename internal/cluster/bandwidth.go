package cluster

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync/atomic"
	"time"

	"weensydb/internal/chans"
)

// A leader with long rounds cannot tell whether its link is slow or the load is too high for any link. The
// other voters therefore measure their own links, but only while the leader reports congestion.

// The sizes of a probe grow fourfold while it is fast, so a thin link carries only the smallest. In bytes.
const (
	minProbe = 16 << 10
	maxProbe = 1 << 20
)

// probeInterval is the pause between two measurements, in election timeouts. A result is valid for twice as long.
const probeInterval = 5

// A bandwidthMeter measures the link to another voter, and counts what competes with the log for this node's link.
type bandwidthMeter struct {
	wanted  chan uint64 // the ID of a voter; unbuffered, so a request during a measurement is dropped
	latest  atomic.Pointer[bandwidthSample]
	traffic atomic.Int64 // bytes of channels and sent snapshots
}

type bandwidthSample struct {
	bytesPerSecond int64
	expires        time.Time
}

// request does not block.
func (m *bandwidthMeter) request(peer uint64) {
	select {
	case m.wanted <- peer:
	default:
	}
}

// current returns the bandwidth in bytes per second, or 0 if there is no valid result.
func (m *bandwidthMeter) current() int64 {
	if s := m.latest.Load(); s != nil && time.Now().Before(s.expires) {
		return s.bytesPerSecond
	}
	return 0
}

// measureBandwidth serves the requests of the bandwidthMeter until the node stops.
func (n *Node) measureBandwidth() {
	pause := probeInterval * n.config.patience()
	for {
		select {
		case peer := <-n.bandwidth.wanted:
			rate := n.probe(n.transport.Address(peer))
			n.bandwidth.latest.Store(&bandwidthSample{rate, time.Now().Add(2 * pause)})
			chans.Sleep(n.life, pause)
		case <-n.life.Done():
			return
		}
	}
}

// probe returns a lower bound of the bandwidth to a node, in bytes per second, or 0. It sends status queries that
// are padded with spaces, which every version answers.
func (n *Node) probe(address string) (rate int64) {
	const query = `{"forwarded":true}`
	ctx, cancel := context.WithTimeout(n.life, probeInterval*n.config.patience())
	defer cancel()
	var first time.Duration // mostly that of the handshake
	for size := minProbe; size <= maxProbe; size *= 4 {
		request := bytes.Repeat([]byte{' '}, size)
		copy(request, query)
		began := time.Now()
		if _, err := n.config.dialer().Call(ctx, address, n.identity.Cluster, request); err != nil {
			break
		}
		took := max(time.Since(began), time.Microsecond)
		rate = int64(float64(size) / took.Seconds())
		if first == 0 {
			first = took
		}
		if took > n.config.patience()/10+2*first {
			break
		}
	}
	return rate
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
