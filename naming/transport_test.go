package naming_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
	"weensydb/naming"
)

// A backend is an HTTP server that answers with its label and the request's body.
type backend struct {
	*http.Server
	addr     string
	requests atomic.Int32
}

func startBackend(t *testing.T, label string) *backend {
	return startHandler(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintf(w, "%s%s", label, body)
	})
}

func startHandler(t *testing.T, handle http.HandlerFunc) *backend {
	l := testutil.Listen(t)
	return serveOn(t, l, l.Addr().String(), handle)
}

func serveOn(t *testing.T, l net.Listener, addr string, handle http.HandlerFunc) *backend {
	b := &backend{Server: &http.Server{Protocols: new(http.Protocols)}, addr: addr}
	b.Protocols.SetHTTP1(true)
	b.Protocols.SetHTTP2(true)
	b.Protocols.SetUnencryptedHTTP2(true)
	b.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		b.requests.Add(1)
		handle(w, r)
	})
	go b.Serve(l)
	t.Cleanup(func() { b.Close(); l.Close() })
	return b
}

// dropReply executes a request and breaks its connection or stream.
func dropReply(_ http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	panic(http.ErrAbortHandler)
}

func h2c() *http.Transport {
	base := &http.Transport{Protocols: new(http.Protocols)}
	base.Protocols.SetUnencryptedHTTP2(true)
	return base
}

func httpClient(t *testing.T, transport *naming.Transport) *http.Client {
	t.Cleanup(func() { transport.Close() })
	return &http.Client{Transport: transport}
}

func text(resp *http.Response, err error) (string, error) {
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return string(body), err
}

func get(t *testing.T, c *http.Client) string {
	t.Helper()
	got, err := text(c.Get("http://files/"))
	must(t, err)
	return got
}

func wantServed(t *testing.T, c *http.Client, want string) {
	t.Helper()
	if got := get(t, c); got != want {
		t.Fatalf("served by %q, want %q", got, want)
	}
}

func TestBinding(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	perClient, perRequest := httpClient(t, &naming.Transport{DB: db}), httpClient(t, &naming.Transport{DB: db, PerRequest: true})
	if _, err := perClient.Get("http://files/"); !errors.Is(err, naming.ErrNoEndpoints) {
		t.Errorf("without a server: %v", err)
	}
	a := register(t, db, "files", startBackend(t, "a").addr, 10)
	register(t, db, "files", startBackend(t, "b").addr, 50)
	wantServed(t, perClient, "a")
	wantServed(t, perRequest, "a")

	a.SetLoad(90)
	testutil.Eventually(t, "requests follow the load", func() bool { return get(t, perRequest) == "b" })
	wantServed(t, perClient, "a")

	must(t, a.Deregister(t.Context()))
	testutil.Eventually(t, "the client leaves a deregistered server", func() bool { return get(t, perClient) == "b" })

	must(t, db.Close())
	wantServed(t, perClient, "b")
	wantServed(t, perRequest, "b")
}

func TestSpreading(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	for label, load := range map[string]uint32{"a": 20, "b": 22, "busy": 40} {
		register(t, db, "files", startBackend(t, label).addr, load)
	}
	c := httpClient(t, &naming.Transport{DB: db, PerRequest: true})
	served := map[string]int{}
	for range 60 { // all of them go to one server with a probability of 2^-59
		served[get(t, c)]++
	}
	if served["a"] == 0 || served["b"] == 0 || served["busy"] > 0 {
		t.Errorf("served: %v", served)
	}
}

func TestRequestsInProgressCount(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	register(t, db, "files", startBackend(t, "a").addr, 0)
	register(t, db, "files", startBackend(t, "b").addr, 1)
	c := httpClient(t, &naming.Transport{DB: db, PerRequest: true})
	var open []*http.Response
	served := map[string]int{}
	for range 3 {
		resp, err := c.Get("http://files/")
		must(t, err)
		open = append(open, resp)
	}
	for _, resp := range open {
		label, err := text(resp, nil)
		must(t, err)
		served[label]++
	}
	if served["a"] != 2 || served["b"] != 1 {
		t.Errorf("served: %v", served)
	}
	wantServed(t, c, "a")
}

// closeCounter is a request body without GetBody.
type closeCounter struct {
	io.Reader
	closed atomic.Int32
}

func (c *closeCounter) Read(p []byte) (int, error) {
	if c.closed.Load() > 0 {
		return 0, os.ErrClosed
	}
	return c.Reader.Read(p)
}

func (c *closeCounter) Close() error { c.closed.Add(1); return nil }

func TestUnsentRequestFailsOver(t *testing.T) {
	t.Parallel()
	for _, base := range []*http.Transport{nil, h2c()} {
		db := openDB(t, weensydb.Config{})
		register(t, db, "files", testutil.ReserveAddr(t), 0)
		c := httpClient(t, &naming.Transport{DB: db, Base: base})
		post := func() (string, error) {
			body := &closeCounter{Reader: strings.NewReader(" once")}
			got, err := text(c.Post("http://files/", "text/plain", body))
			testutil.Eventually(t, "the body is closed once", func() bool { return body.closed.Load() == 1 })
			return got, err
		}
		if _, err := post(); err == nil || errors.Is(err, client.ErrUnknownOutcome) {
			t.Errorf("with the only server down: %v", err)
		}
		register(t, db, "files", startBackend(t, "b").addr, 9)
		if got, err := post(); got != "b once" {
			t.Errorf("with a second server: %q, %v", got, err)
		}
	}
}

func TestSentRequestIsRepeatedOnlyIfIdempotent(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	broken, sound := startHandler(t, dropReply), startBackend(t, "b")
	register(t, db, "files", broken.addr, 0)
	register(t, db, "files", sound.addr, 9)
	for _, base := range []*http.Transport{nil, h2c()} {
		for _, c := range []struct {
			method, path, header string
			body                 io.Reader
			want                 string // empty: outcome unknown
		}{
			{"POST", "/", "", strings.NewReader("ody"), ""},
			{"DELETE", "/", "", nil, ""},
			{"GET", "/", "", nil, "b"},
			{"POST", "/", "Idempotency-Key", strings.NewReader("ody"), "body"},
			{"POST", "/read", "", strings.NewReader("ody"), "body"},
			{"POST", "/read", "", &closeCounter{Reader: strings.NewReader("ody")}, ""},
		} {
			hc := httpClient(t, &naming.Transport{DB: db, Base: base, Idempotent: func(r *http.Request) bool { return r.URL.Path == "/read" }})
			req, err := http.NewRequest(c.method, "http://files"+c.path, c.body)
			must(t, err)
			if c.header != "" {
				req.Header.Set(c.header, "1")
			}
			got, err := text(hc.Do(req))
			first, second := broken.requests.Swap(0), sound.requests.Swap(0)
			if got != c.want || errors.Is(err, client.ErrUnknownOutcome) != (c.want == "") || first != 1 || int(second) != min(len(c.want), 1) {
				t.Errorf("%+v: %q, %v; executed %d and %d times", c, got, err, first, second)
			}
			wantServed(t, hc, "b")
			sound.requests.Store(0)
		}
	}
}

func TestBrokenResponseRebinds(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	register(t, db, "files", startHandler(t, func(w http.ResponseWriter, r *http.Request) {
		w.(http.Flusher).Flush()
		dropReply(w, r)
	}).addr, 0)
	register(t, db, "files", startBackend(t, "b").addr, 9)
	c := httpClient(t, &naming.Transport{DB: db})
	if got, err := text(c.Get("http://files/")); err == nil {
		t.Errorf("a broken response reads as %q", got)
	}
	wantServed(t, c, "b")
}

func TestCanceledRequestKeepsBinding(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	ctx, cancel := context.WithCancel(t.Context())
	register(t, db, "files", startHandler(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/cancel" {
			cancel()
			<-r.Context().Done()
		}
		io.WriteString(w, "a")
	}).addr, 0)
	register(t, db, "files", startBackend(t, "b").addr, 9)
	c := httpClient(t, &naming.Transport{DB: db})
	req, err := http.NewRequestWithContext(ctx, "GET", "http://files/cancel", nil)
	must(t, err)
	if _, err := c.Do(req); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled: %v", err)
	}
	wantServed(t, c, "a")
}

func TestTransportWithoutDB(t *testing.T) {
	t.Parallel()
	if _, err := httpClient(t, &naming.Transport{}).Get("http://files/"); err == nil || !strings.Contains(err.Error(), "not set") {
		t.Errorf("got %v", err)
	}
}

func TestUnixSocket(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("unix", filepath.Join(testutil.SocketDir(t), "s"))
	must(t, err)
	b := serveOn(t, l, "unix:"+l.Addr().String(), func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Host) })
	db := openDB(t, weensydb.Config{})
	register(t, db, "files", b.addr, 0)
	wantServed(t, httpClient(t, &naming.Transport{DB: db}), "files")
}

func TestTLSVerifiesServiceName(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{ca.Issue("server").Certificate}, NextProtos: []string{"h2"}})
	must(t, err)
	b := serveOn(t, l, l.Addr().String(), func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.Proto) })
	db := openDB(t, weensydb.Config{})
	register(t, db, "localhost", b.addr, 0) // the name in the certificate
	register(t, db, "files", b.addr, 0)
	c := httpClient(t, &naming.Transport{DB: db, Base: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Client().RootCAs}, ForceAttemptHTTP2: true}})
	if got, err := text(c.Get("https://localhost/")); got != "HTTP/2.0" {
		t.Errorf("with the right name: %q, %v", got, err)
	}
	_, err = c.Get("https://files/")
	if _, rejected := errors.AsType[*tls.CertificateVerificationError](err); !rejected || errors.Is(err, client.ErrUnknownOutcome) {
		t.Errorf("with another name: %v", err)
	}
}

func TestTransportFollowsRights(t *testing.T) {
	t.Parallel()
	const allowed, denied = "reader secret read services/", "reader secret read other/"
	db, login, change := openSecured(t, allowed)
	register(t, db, "files", startBackend(t, "a").addr, 0)
	transport := &naming.Transport{DB: login("reader")}
	c := httpClient(t, transport)
	fails := func(want error) func() bool {
		return func() bool { _, err := text(c.Get("http://files/")); return errors.Is(err, want) }
	}
	wantServed(t, c, "a")
	change(denied)
	testutil.Eventually(t, "requests are denied", fails(client.ErrDenied))
	change(allowed)
	wantServed(t, c, "a")
	must(t, transport.Close())
	testutil.Eventually(t, "the transport is closed", fails(client.ErrClosed))
}

// net/http repeats such a request by itself, and then reports only that it cannot connect.
func TestServerDiesOnAReusedConnection(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	l := testutil.Listen(t)
	register(t, db, "files", serveOn(t, l, l.Addr().String(), func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			l.Close()
			dropReply(w, r)
		}
	}).addr, 0)
	c := httpClient(t, &naming.Transport{DB: db})
	wantServed(t, c, "")
	req, err := http.NewRequest(http.MethodPost, "http://files/", strings.NewReader("body"))
	must(t, err)
	req.Header.Set("Idempotency-Key", "1")
	if _, err := text(c.Do(req)); !errors.Is(err, client.ErrUnknownOutcome) {
		t.Errorf("the request was executed, but failed with %v", err)
	}
}
