package s3

import (
	"context"
	"crypto/x509"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"

	"weensydb/internal/base/sys/network"
)

// joinTime is how long a service may take to join the parts of an upload. Ceph sends nothing meanwhile.
const joinTime = 30 * time.Minute

// A transport gives the completion of an upload more time than other requests.
type transport struct{ usual, joining *http.Transport }

func newTransport(c Config) (transport, error) {
	usual, err := minio.DefaultTransport(true)
	if err != nil {
		return transport{}, err
	}
	usual.MaxIdleConnsPerHost = 64 // for the reads that run ahead
	usual.IdleConnTimeout = c.Stall / 2
	usual.ResponseHeaderTimeout = 0
	usual.DialContext = dialer(c.Stall, c.Stall)
	if len(c.CAs) > 0 {
		usual.TLSClientConfig.RootCAs = systemAnd(c.CAs)
	}
	joining := usual.Clone()
	joining.DialContext = dialer(c.Stall, joinTime)
	joining.DisableKeepAlives = true
	return transport{usual, joining}, nil
}

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPost && r.URL.Query().Has("uploadId") {
		return t.joining.RoundTrip(r)
	}
	return t.usual.RoundTrip(r)
}

func systemAnd(cas []*x509.Certificate) *x509.CertPool {
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	for _, ca := range cas {
		pool.AddCert(ca)
	}
	return pool
}

func dialer(timeout, stall time.Duration) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, _, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		conn, err := network.Default.Dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return &stallConn{Conn: conn, stall: stall}, nil
	}
}

const (
	// maxInTransit is how many written bytes may wait in the buffers of sockets and proxies.
	maxInTransit = 16 << 20
	// slowUplink is the rate, in bytes per second, at which those are assumed to leave.
	slowUplink = 32 << 10
)

// A stallConn fails after a time in which it has neither read nor written. That time begins when a slow uplink
// would have delivered the request.
type stallConn struct {
	net.Conn
	stall      time.Duration
	unanswered atomic.Int64 // bytes written since the last that was read
}

func (c *stallConn) extend() {
	inTransit := min(c.unanswered.Load(), maxInTransit)
	delivery := time.Duration(inTransit/slowUplink) * time.Second
	c.SetDeadline(time.Now().Add(delivery + c.stall))
}

func (c *stallConn) Read(to []byte) (int, error) {
	c.extend()
	n, err := c.Conn.Read(to)
	c.unanswered.Store(0)
	return n, err
}

func (c *stallConn) Write(data []byte) (int, error) {
	c.unanswered.Add(int64(len(data)))
	c.extend()
	return c.Conn.Write(data)
}
