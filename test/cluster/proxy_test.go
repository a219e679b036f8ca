//go:build linux

package cluster

import (
	"bytes"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"sync"
	"sync/atomic"
	"testing"

	"google.golang.org/protobuf/proto"

	"weensydb/api"
	"weensydb/internal/testutil"
)

// A lossyProxy passes each call to a random server. It drops some requests, drops some replies
// after it has received them completely, and cuts watch streams. The caller sees a reset stream.
type lossyProxy struct {
	url    string
	client *http.Client // for calls to the proxy

	requests, replies, streams atomic.Int64 // dropped or cut

	mu       sync.Mutex
	withheld uint64          // every reply to Increment with this value is dropped
	lost     map[uint64]bool // the values in the dropped replies to Increment
}

var errDropped = errors.New("dropped by the proxy")

func oneIn(n int) bool { return testutil.N(n) == 0 }

func startLossyProxy(t *testing.T, servers ...string) *lossyProxy {
	h2c := new(http.Protocols)
	h2c.SetUnencryptedHTTP2(true)
	p := &lossyProxy{client: &http.Client{Transport: &http.Transport{Protocols: h2c}}, lost: map[uint64]bool{}}
	backend := &http.Transport{Protocols: h2c}
	forward := &httputil.ReverseProxy{
		Transport: backend, ModifyResponse: p.filter, ErrorLog: log.New(io.Discard, "", 0),
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", servers[testutil.N(len(servers))]
		},
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
	front := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if oneIn(30) {
			p.requests.Add(1)
			panic(http.ErrAbortHandler)
		}
		forward.ServeHTTP(w, r)
	}))
	front.Config.Protocols = h2c
	front.Start()
	t.Cleanup(func() {
		front.CloseClientConnections()
		front.Close()
		backend.CloseIdleConnections()
	})
	p.url = front.URL
	return p
}

func (p *lossyProxy) filter(r *http.Response) error {
	if r.Request.URL.Path == api.WatchServiceWatchProcedure {
		r.Body = &cutStream{r.Body, 1 + testutil.N(testutil.Size(1, 8, 8)<<10), &p.streams}
		return nil
	}
	body, err := io.ReadAll(r.Body)
	r.Body.Close()
	if err != nil {
		return err
	}
	r.Body = io.NopCloser(bytes.NewReader(body))

	const envelope = 5 // bytes before a gRPC message
	var reply api.IncrementResponse
	if r.Request.URL.Path == api.KVServiceIncrementProcedure && len(body) > envelope {
		if err := proto.Unmarshal(body[envelope:], &reply); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if withhold := reply.Value != 0 && reply.Value == p.withheld; !withhold && !oneIn(10) {
		return nil
	}
	if p.replies.Add(1); reply.Value != 0 {
		p.lost[reply.Value] = true
	}
	return errDropped
}

// withhold drops all replies to Increment with a value, until the next call.
func (p *lossyProxy) withhold(value uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.withheld = value
}

// hasLost reports whether a reply to Increment with this value was dropped.
func (p *lossyProxy) hasLost(value uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lost[value]
}

// A cutStream fails after a number of bytes, usually within a message.
type cutStream struct {
	io.ReadCloser
	left int
	cuts *atomic.Int64
}

func (s *cutStream) Read(p []byte) (int, error) {
	if s.left == 0 {
		s.cuts.Add(1)
		return 0, errDropped
	}
	n, err := s.ReadCloser.Read(p[:min(len(p), s.left)])
	s.left -= n
	return n, err
}
