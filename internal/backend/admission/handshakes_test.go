package admission

import (
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
)

// A handshakeRig is a server with a single turn, which requires a client certificate.
type handshakeRig struct {
	gate           *Gate
	server, client *tls.Config
}

func newHandshakeRig(t *testing.T) *handshakeRig {
	ca := certs.NewCA(t)
	r := &handshakeRig{gate: NewGate(Limits{}, nil), client: ca.Client(ca.Issue("client"))}
	r.gate.turns = make(chan struct{}, 1)
	r.server = &tls.Config{
		Certificates: []tls.Certificate{ca.Issue("server").Certificate}, ClientAuth: tls.RequireAnyClientCert,
		GetConfigForClient: AwaitTurn,
	}
	return r
}

func (r *handshakeRig) serve(socket net.Conn) <-chan error {
	result := make(chan error, 1)
	go func() { result <- Handshake(tls.Server(&netconn.Socket{Conn: socket}, r.server), r.gate) }()
	return result
}

// connect runs a client, and waits until nothing more happens.
func (r *handshakeRig) connect(t *testing.T, client func(net.Conn)) <-chan error {
	near, far := net.Pipe()
	t.Cleanup(func() { near.Close() })
	go client(near)
	defer synctest.Wait()
	return r.serve(far)
}

// hello returns the first record of a client.
func (r *handshakeRig) hello() []byte {
	near, far := net.Pipe()
	defer far.Close()
	go tls.Client(near, r.client).Handshake()
	record := make([]byte, 16<<10)
	n, _ := far.Read(record)
	return record[:n]
}

func clientWith(config *tls.Config) func(net.Conn) {
	return func(c net.Conn) { io.Copy(io.Discard, tls.Client(c, config)) }
}

func TestBadClientsHoldNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newHandshakeRig(t)
		hello := r.hello()
		oversized, anonymous := r.client.Clone(), r.client.Clone()
		oversized.NextProtos = slices.Repeat([]string{strings.Repeat("p", 250)}, 200)
		anonymous.GetClientCertificate = nil
		for name, client := range map[string]func(net.Conn){
			"silent":         func(net.Conn) {},
			"half a hello":   func(c net.Conn) { c.Write(hello[:len(hello)/2]) },
			"does not read":  func(c net.Conn) { c.Write(hello) },
			"oversized":      clientWith(oversized),
			"no certificate": clientWith(anonymous),
			"does not answer": func(c net.Conn) {
				c.Write(hello)
				io.Copy(io.Discard, c)
			},
		} {
			if bad := r.connect(t, client); len(bad) > 0 && <-bad == nil {
				t.Errorf("%s: the handshake succeeds", name)
			}
			if good := r.connect(t, clientWith(r.client)); len(good) == 0 || <-good != nil {
				t.Fatalf("%s: the next client is not served", name)
			}
		}
	})
}

// A fullListener has a number of connections in its queue.
type fullListener struct {
	net.Listener
	queued atomic.Int32
}

func (l *fullListener) Accept() (net.Conn, error) {
	if l.queued.Add(-1) < 0 {
		return nil, net.ErrClosed
	}
	return nil, nil
}

func TestHandshakesAndListenersWaitForTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newHandshakeRig(t)
		var computing atomic.Int32
		finish := make(chan struct{})
		r.server.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			computing.Add(1)
			<-finish
			return nil, nil
		}
		var results []<-chan error
		for range 5 {
			results = append(results, r.connect(t, clientWith(r.client)))
		}
		var l fullListener
		l.queued.Store(100)
		go Accept(&l, func() *Gate { return r.gate }, nil, slog.Default(), func(net.Conn) {})
		synctest.Wait()
		if computing.Load() != 1 || l.queued.Load() != 100-AcceptBatch {
			t.Errorf("%d handshakes compute, and %d connections are queued", computing.Load(), l.queued.Load())
		}
		close(finish)
		for _, result := range results {
			testutil.Must(t, <-result)
		}
	})
}
