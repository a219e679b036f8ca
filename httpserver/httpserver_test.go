package httpserver_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"weensydb"
	"weensydb/api"
	"weensydb/httpserver"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/dbtest"
)

func start(t *testing.T, db *weensydb.DB, console bool) *httpserver.Server {
	s, err := httpserver.Start(db, httpserver.Config{Addr: "127.0.0.1:0", Console: console})
	testutil.Must(t, err)
	t.Cleanup(func() { testutil.Must(t, s.Close()) })
	return s
}

// send calls an RPC with the key "k", or gets any other path.
func send(s *httpserver.Server, path string, adjust func(*http.Request)) (status int, body string, err error) {
	method, content := http.MethodGet, ""
	if path == api.KVServiceGetProcedure {
		method, content = http.MethodPost, `{"key": "aw=="}`
	}
	r, err := http.NewRequest(method, "http://"+s.Addr()+path, strings.NewReader(content))
	if err != nil {
		return 0, "", err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Close = true
	if adjust != nil {
		adjust(r)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

func TestAccess(t *testing.T) {
	const get = api.KVServiceGetProcedure
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: authtest.File(t, "ann s3cret read")})
	testutil.Must(t, err)
	open := dbtest.Open(t, weensydb.Config{InMemory: true})
	secured := dbtest.Open(t, weensydb.Config{InMemory: true, Security: security})
	testutil.Must(t, errors.Join(open.Set(t.Context(), "k", nil), secured.Set(t.Context(), "k", nil)))
	plain, console, withUsers := start(t, open, false), start(t, open, true), start(t, secured, true)
	login := func(r *http.Request) { r.SetBasicAuth("ann", "s3cret") }
	for _, c := range []struct {
		name   string
		server *httpserver.Server
		path   string
		adjust func(*http.Request)
		status int
		text   string
	}{
		{"metrics", plain, "/metrics", nil, 200, "weensydb_items 1\n"},
		{"no console by default", plain, "/", nil, 403, "set Console"},
		{"no RPC by default", plain, get, nil, 403, "set Console"},
		{"no profiler", console, "/debug/pprof/", nil, 404, ""},
		{"RPC", console, get, nil, 200, ""},
		{"another origin", console, get, func(r *http.Request) { r.Header.Set("Origin", "http://other.test") }, 403, "other web pages"},
		{"another host", console, "/", func(r *http.Request) { r.Host = "other.test" }, 403, "use localhost"},
		{"metrics without a login", withUsers, "/metrics", nil, 401, ""},
		{"RPC without a login", withUsers, get, nil, 401, ""},
		{"RPC with a login", withUsers, get, login, 200, ""},
	} {
		if status, body, err := send(c.server, c.path, c.adjust); status != c.status || !strings.Contains(body, c.text) {
			t.Errorf("%s: %d %.200q, %v", c.name, status, body, err)
		}
	}
}

func TestStartIsRefused(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{InMemory: true})
	for addr, want := range map[string]string{
		":99999": "without authentication", "": "host:port", start(t, db, false).Addr(): "listen", // no system has the port 99999
	} {
		if _, err := httpserver.Start(db, httpserver.Config{Addr: addr}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", addr, err)
		}
	}
}

func TestServerEndsWithItsDatabase(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{InMemory: true})
	s := start(t, db, true)
	testutil.Must(t, db.Close())
	testutil.Eventually(t, "the server is not ready", func() bool {
		status, _, _ := send(s, "/readyz", nil)
		return status != http.StatusOK
	})
	if _, err := httpserver.Start(db, httpserver.Config{Addr: "127.0.0.1:0"}); !errors.Is(err, weensydb.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func TestProfilerIsNotRegistered(t *testing.T) {
	r, err := http.NewRequest(http.MethodGet, "/debug/pprof/", nil)
	testutil.Must(t, err)
	if _, pattern := http.DefaultServeMux.Handler(r); pattern != "" {
		t.Errorf("importing the package adds %s to http.DefaultServeMux", pattern)
	}
}
