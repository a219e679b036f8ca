package httpapi

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config"
	"weensydb/internal/node/httpapi/profiler"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/dbtest"
)

func TestMain(m *testing.M) {
	testutil.TempDirsInMemory()
	testutil.ParallelInPlainRun(8)
	dbtest.StartAtZero()
	m.Run()
}

var quiet = slog.New(slog.DiscardHandler)

// A site is a Server with a client for it.
type site struct {
	*Server
	addr string
	tls  *tls.Config // of the client, or nil
}

func serve(t *testing.T, o Options) *site {
	l := testutil.Listen(t)
	o.Logger = cmp.Or(o.Logger, quiet)
	o.Settings = config.Settings(dbtest.WithLongTimeouts(weensydb.Config(o.Settings)))
	o.IdleTimeout = cmp.Or(o.IdleTimeout, time.Hour)
	s := Serve(l, o)
	t.Cleanup(func() { s.Close() })
	return &site{Server: s, addr: l.Addr().String()}
}

func secured(g *auth.Guard) config.Settings { return config.Settings{Security: (*config.Security)(g)} }

func (s *site) SetDB(db *weensydb.DB) { s.SetHost(node(db), nil) }

// A clusterNode is a *cluster.Node or a fake of one.
type clusterNode interface {
	Host
	Member
}

func (s *site) SetNode(n clusterNode) { s.SetHost(n, n) }

func open(t *testing.T, c weensydb.Config) *weensydb.DB {
	c.Logger, c.Memory = quiet, cmp.Or(c.Memory, 32<<20)
	return dbtest.Open(t, c)
}

func guard(t *testing.T, f auth.Files) *auth.Guard {
	g, err := auth.Load(f)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

type option func(*http.Request)

func as(user, password string) option {
	return func(r *http.Request) { r.SetBasicAuth(user, password) }
}
func withHost(name string) option { return func(r *http.Request) { r.Host = name } }

// get returns the status, or 0 and the error if there is no response.
func (s *site) get(path string, options ...option) (status int, body string) {
	scheme := "http://"
	if s.tls != nil {
		scheme = "https://"
	}
	req, _ := http.NewRequest("GET", scheme+s.addr+path, nil)
	for _, o := range options {
		o(req)
	}
	client := http.Client{Timeout: testutil.Timeout, Transport: &http.Transport{TLSClientConfig: s.tls, DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text)
}

func (s *site) want(t *testing.T, path string, status int, text string, options ...option) {
	t.Helper()
	if got, body := s.get(path, options...); got != status || !strings.Contains(body, text) {
		t.Errorf("%s: got %d %.100q, want %d %q", path, got, body, status, text)
	}
}

func TestReadiness(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{})
	s.want(t, "/healthz", 200, "ok")
	s.want(t, "/readyz", 503, "recovering")
	s.want(t, "/metrics", 200, "\nweensydb_ready 0\n")
	db := open(t, weensydb.Config{Dir: t.TempDir()})
	s.SetDB(db)
	s.want(t, "/readyz", 200, "ok")
	s.want(t, "/metrics", 200, "\nweensydb_ready 1\n")
	s.Drain()
	s.want(t, "/readyz", 503, "shutting down")
	db.Close()
	s.want(t, "/healthz", 200, "ok")
	s.want(t, "/metrics", 200, "\nweensydb_wal_failed 0\n")
	s.Close()
	s.want(t, "/healthz", 0, "")
}

func TestNotReadyAfterStorageFailure(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no way to remove files that os.OpenFile holds open")
	}
	t.Parallel()
	s, dir := serve(t, Options{}), t.TempDir()
	db := open(t, weensydb.Config{Dir: dir})
	s.SetDB(db)
	var err error
	testutil.Eventually(t, "the directory is removed", func() bool {
		err = os.RemoveAll(dir)
		return !errors.Is(err, syscall.ENOTEMPTY) // the log may have created its spare segment meanwhile
	})
	testutil.Must(t, err)
	testutil.Eventually(t, "the log fails", func() bool { return db.Err() != nil })
	s.want(t, "/readyz", 503, "storage failed")
	s.want(t, "/metrics", 200, "\nweensydb_wal_failed 1\n")
}

func TestRoutesWithoutUsers(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{})
	for _, path := range []string{"/index.html", "/debug/pprof/", "/debug/vars", "/metrics/", "/healthz/x"} {
		s.want(t, path, 404, "")
	}
	s.want(t, "/metrics", 405, "", func(r *http.Request) { r.Method = "POST" })
	s.want(t, "/healthz", 431, "", func(r *http.Request) { r.Header.Set("X", strings.Repeat("x", 2*maxHeaderBytes)) })

	s = serve(t, Options{Profiler: profiler.Handlers()})
	for _, name := range []string{s.addr, "localhost:1", "LOCALHOST", "[::1]:6163"} {
		s.want(t, "/debug/pprof/goroutine?debug=1", 200, "goroutine profile", withHost(name))
	}
	for _, name := range []string{"example.com", "localhost.example.com:6163", "127.0.0.1.example.com"} {
		s.want(t, "/debug/pprof/goroutine", 403, "use localhost", withHost(name))
		s.want(t, "/metrics", 200, "", withHost(name))
	}
}

func TestRights(t *testing.T) {
	t.Parallel()
	file := authtest.File(t, "reader secret read none:", "writer secret write", "admin secret admin")
	g := guard(t, auth.Files{AuthFile: file})
	s := serve(t, Options{Settings: secured(g), Profiler: profiler.Handlers()})
	s.SetDB(open(t, weensydb.Config{Cache: true}))
	for _, r := range s.routes() {
		path := strings.TrimPrefix(r.pattern, "GET ")
		if path == "/healthz" || path == "/readyz" {
			s.want(t, path, 200, "ok")
			continue
		}
		if r.rule == visitors || r.rule == anyone {
			continue
		}
		if s.want(t, path, 401, ""); r.rule == callers { // see TestEveryCallNeedsRights
			continue
		}
		s.want(t, path, 403, "permission denied", as("writer", "secret"))
		if path != "/metrics" {
			s.want(t, path, 403, "permission denied", as("reader", "secret"))
		}
	}
	s.want(t, "/debug/pprof/cmdline", 200, "", as("admin", "secret"), withHost("db.example.com"))
	s.want(t, "/metrics", 401, "", as("reader", "wrong"))
	s.want(t, "/metrics", 401, "", as("nobody", "secret"))
	s.want(t, "/metrics", 200, "\nweensydb_login_failures_total 2\n", as("reader", "secret"))

	authtest.Write(t, file, "admin secret admin")
	if err := g.Reload(); err != nil {
		t.Fatal(err)
	}
	s.want(t, "/metrics", 401, "", as("reader", "secret"))
}

func TestRouteWithoutRuleIsDenied(t *testing.T) {
	t.Parallel()
	for _, g := range []*auth.Guard{nil, guard(t, auth.Files{AuthFile: authtest.File(t, "root secret read,write,admin")})} {
		w, req := httptest.NewRecorder(), httptest.NewRequest("GET", "/new", nil)
		req.SetBasicAuth("root", "secret")
		serve(t, Options{Settings: secured(g)}).guarded(route{pattern: "/new", handle: healthz})(w, req)
		if w.Code != 403 {
			t.Errorf("got %d", w.Code)
		}
	}
}

func TestTLS(t *testing.T) {
	t.Parallel()
	ca, other := certs.NewCA(t), certs.NewCA(t)
	own := ca.Issue("server")
	s := serve(t, Options{Profiler: profiler.Handlers(), Settings: secured(guard(t, auth.Files{
		TLSCert: own.CertFile, TLSKey: own.KeyFile, TLSClientCA: ca.CertFile, AuthFile: authtest.File(t, "reader - read"),
	}))})
	s.SetDB(open(t, weensydb.Config{Cache: true}))
	if status, _ := s.get("/healthz"); status == 200 {
		t.Error("served without TLS")
	}
	s.tls = ca.Client(other.Issue("reader"))
	s.want(t, "/metrics", 0, "")
	s.tls = ca.Client(ca.Issue("stranger"))
	s.want(t, "/metrics", 401, "")
	s.tls = ca.Client(ca.Issue("reader"))
	s.want(t, "/debug/pprof/", 403, "")
	testutil.Eventually(t, "both handshakes are counted", func() bool {
		_, body := s.get("/metrics")
		return strings.Contains(body, "\nweensydb_tls_handshake_errors_total 2\n")
	})
}

func TestAllow(t *testing.T) {
	t.Parallel()
	serve(t, Options{Settings: config.Settings{Allow: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}}).want(t, "/healthz", 0, "")
	serve(t, Options{Settings: config.Settings{Allow: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}}).want(t, "/healthz", 200, "ok")
}

// During recovery there are only the spare places, and a new connection takes that of the oldest.
func TestConnectionLimit(t *testing.T) {
	t.Parallel()
	dbtest.InTime(t, headerTimeout, func() error {
		s := serve(t, Options{})
		var stalled []net.Conn
		for range 2 * admission.SpareConns {
			c := testutil.Dial(t, s.addr)
			io.WriteString(c, "GET /healthz HTTP/1.1\r\n")
			stalled = append(stalled, c)
		}
		s.want(t, "/healthz", 200, "ok")
		const kept = admission.SpareConns - 1
		for i, c := range stalled {
			io.WriteString(c, "Host: localhost\r\n\r\n")
			line, err := bufio.NewReader(c).ReadString('\n')
			if (err == nil) != (i >= len(stalled)-kept) || errors.Is(err, os.ErrDeadlineExceeded) {
				return fmt.Errorf("connection %d of %d: %q, %v", i, len(stalled), line, err)
			}
		}
		return nil
	})
}
