package naming_test

import (
	"context"
	"errors"
	"iter"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/wire"
	"weensydb/naming"
)

func TestRegisterResolveWatch(t *testing.T) {
	t.Parallel()
	onBoth(t, weensydb.Config{}, func(t *testing.T, db naming.DB) {
		expect := watch(t, db, "files")
		expect("")
		a := register(t, db, "files", "a:1", 5)
		expect("a:1=5")
		register(t, db, "files2", "other:1", 0)
		b := register(t, db, "files", "a:10", 2)
		expect("a:10=2 a:1=5")
		b.SetLoad(9)
		expect("a:1=5 a:10=9")
		wantResolved(t, db, "files", "a:1=5 a:10=9")

		must(t, a.Deregister(t.Context()))
		wantResolved(t, db, "files", "a:10=9")
		expect("a:10=9")
		register(t, db, "files", "a:1", 1)
		must(t, a.Deregister(t.Context())) // must not remove its successor
		expect("a:1=1 a:10=9")
	})
}

func TestList(t *testing.T) {
	t.Parallel()
	onBoth(t, weensydb.Config{}, func(t *testing.T, db naming.DB) {
		for _, name := range []string{"b", "a.b", "a"} {
			register(t, db, name, "unix:/run/"+name, 1)
		}
		register(t, db, "a", "[::1]:80", 0)
		for prefix, want := range map[string]string{
			"":  "a: [::1]:80=0 unix:/run/a=1; a.b: unix:/run/a.b=1; b: unix:/run/b=1; ",
			"b": "b: unix:/run/b=1; ",
			"c": "",
		} {
			services, err := naming.List(t.Context(), db, prefix)
			must(t, err)
			got := ""
			for _, s := range services {
				got += s.Name + ": " + describe(s.Endpoints) + "; "
				if ttl := s.Endpoints[0].TTL; ttl < longTTL/2 || ttl > longTTL {
					t.Errorf("%s has a lease of %v", s.Name, ttl)
				}
			}
			if got != want {
				t.Errorf("prefix %q: %q, want %q", prefix, got, want)
			}
		}
	})
}

// withoutWatch is a database that refuses watches.
type withoutWatch struct{ naming.DB }

func (withoutWatch) Watch(context.Context, string, ...client.WatchOption) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) { yield(client.Event{}, client.ErrDenied) }
}

func TestWatchPollsIfRefused(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	expect := watch(t, withoutWatch{db}, "files")
	expect("")
	register(t, db, "files", "a:1", 0)
	expect("a:1=0")
	register(t, db, "files", "b:1", 1)
	expect("a:1=0 b:1=1")
}

// partitioned is a database whose lock requests fail while cut is set.
type partitioned struct {
	naming.DB
	cut *atomic.Bool
}

func (p partitioned) Coordinator() client.Coordinator {
	return cutCoordinator{p.DB.Coordinator(), p.cut}
}

type cutCoordinator struct {
	client.Coordinator
	cut *atomic.Bool
}

func (c cutCoordinator) Coordinate(ctx, patience context.Context, r *wire.Coordination) (lowlevel.Answer, error) {
	if c.cut.Load() {
		return lowlevel.Answer{}, errors.New("partitioned")
	}
	return c.Coordinator.Coordinate(ctx, patience, r)
}

func TestLeaseExpiresAndReturns(t *testing.T) {
	t.Parallel()
	onBoth(t, weensydb.Config{}, func(t *testing.T, db naming.DB) {
		var cut atomic.Bool
		r, err := naming.Register(t.Context(), partitioned{db, &cut}, "files", naming.Endpoint{Addr: "a:1", Load: 3, TTL: shortTTL})
		must(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
		defer cancel()
		steps := []string{"a:1=3", "", "a:1=3"}
		for endpoints, err := range naming.Watch(ctx, db, "files") {
			must(t, err)
			if describe(endpoints) != steps[0] { // on a busy machine the lease also expires by itself
				continue
			}
			if steps[0] == "" {
				testutil.Eventually(t, "Err reports the failed renewal", func() bool { return r.Err() != nil })
			}
			if steps = steps[1:]; len(steps) == 0 {
				break
			}
			cut.Store(steps[0] == "")
		}
		testutil.Eventually(t, "Err is cleared", func() bool { return r.Err() == nil })
	})
}

func TestRenewalsAreNotReported(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	register(t, db, "files", "a:1", 3)
	expect := watch(t, db, "files")
	expect("a:1=3")
	register(t, db, "files", "a:1", 3)
	must(t, db.Set(t.Context(), "services/files/notes", []byte("text")))
	r := register(t, db, "files", "a:1", 3)
	r.SetLoad(4)
	expect("a:1=4")
}

func TestRestartedServerTakesOver(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	old := openClient(t, client.Config{Addr: db.MemcacheAddr()})
	register(t, old, "files", "a:1", 7)
	must(t, old.Close())
	r := register(t, db, "files", "a:1", 0)
	wantResolved(t, db, "files", "a:1=0")
	must(t, r.Deregister(t.Context()))
	wantResolved(t, db, "files", "")
}

func TestDatabaseRestart(t *testing.T) {
	t.Parallel()
	config := weensydb.Config{Dir: t.TempDir(), Memcache: []string{testutil.ReserveAddr(t)}}
	db := openDB(t, config)
	cl := openClient(t, client.Config{Addr: db.MemcacheAddr()})
	r := register(t, cl, "files", "a:1", 1)
	expect := watch(t, cl, "files")
	expect("a:1=1")
	must(t, db.Close())
	r.SetLoad(2)
	openDB(t, config)
	expect("a:1=2")
}

func TestClusterFailover(t *testing.T) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, cluster *clustertest.Cluster) {
		cluster.LogLimit = 256 << 10
		cluster.Start(3)
		cl := openClient(t, client.Config{Addr: cluster.MemcacheAddrs()})
		r := register(t, cl, "files", "a:1", 1)
		wantResolved(t, openClient(t, client.Config{Addr: cluster.Follower().Config.Memcache[0]}), "files", "a:1=1")
		expect := watch(t, cl, "files")
		expect("a:1=1")
		cluster.Leader().Stop()
		r.SetLoad(2)
		expect("a:1=2")
	})
}

func TestForeignEntries(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	register(t, db, "files", "a:1", 3)
	_, err := db.Mutex("services/files/", "services/files/junk", "services/files/\x1b[2J:1", "services/files", "services/<b>/a:1").Lock(t.Context())
	must(t, err)
	must(t, db.Set(t.Context(), "services/files/b:1", []byte("1")))
	must(t, db.Set(t.Context(), "services/files/a:1", []byte("99999999999")))
	wantResolved(t, db, "files", "a:1=0")
	if services, err := naming.List(t.Context(), db, ""); err != nil || len(services) != 1 {
		t.Errorf("List: %v, %v", services, err)
	}
}

// TestRegisterGivesUp: a client that waits for several locks keeps a free one from being granted.
func TestRegisterGivesUp(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	_, err := db.Mutex("other").Lock(t.Context())
	must(t, err)
	go db.Mutex("other", "services/files/a:1").Lock(t.Context())
	testutil.Eventually(t, "the client waits", func() bool {
		held, _ := db.Locks(t.Context(), "other")
		return len(held) == 1 && held[0].Waiters == 1
	})
	_, err = naming.Register(t.Context(), db, "files", naming.Endpoint{Addr: "a:1"})
	wantErrors(t, "Register", client.ErrBusy, err)
}

// errorsOf returns the errors of the reading functions for a name.
func errorsOf(ctx context.Context, db naming.DB, name string) []error {
	_, resolveErr := naming.Resolve(ctx, db, name)
	for _, err := range naming.Watch(ctx, db, name) {
		return []error{resolveErr, err}
	}
	return []error{resolveErr, nil}
}

func wantErrors(t *testing.T, what string, want error, errs ...error) {
	t.Helper()
	for i, err := range errs {
		if !errors.Is(err, want) {
			t.Errorf("%s, call %d: %v, want %v", what, i+1, err, want)
		}
	}
}

func TestInvalid(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	try := func(name, addr string, ttl time.Duration) error {
		_, err := naming.Register(t.Context(), db, name, naming.Endpoint{Addr: addr, TTL: ttl})
		return err
	}
	for _, name := range []string{"", "a b", "a/b", "a/", "a:80", "é", "a\r\nflush_all", strings.Repeat("n", 101)} {
		wantErrors(t, name, naming.ErrInvalid, append(errorsOf(t.Context(), db, name), try(name, "a:1", 0))...)
	}
	for _, addr := range []string{
		"", "a", ":80", "a:0", "a:65536", "a:http", "0.0.0.0:80", "[::]:80", "http://a:80", "a/b:80", "unix:", "unix:relative",
		"unix:/a b", "unix:/\x1b", "unix:/" + strings.Repeat("p", 135),
	} {
		wantErrors(t, addr, naming.ErrInvalid, try("files", addr, 0))
	}
	wantErrors(t, "TTL", naming.ErrInvalid, try("files", "a:1", -1), try("files", "a:1", time.Millisecond), try("files", "a:1", 25*time.Hour))
	must(t, try(strings.Repeat("n", 100), "unix:/"+strings.Repeat("p", 134), 0))
}

func TestCache(t *testing.T) {
	t.Parallel()
	onBoth(t, weensydb.Config{Cache: true}, func(t *testing.T, db naming.DB) {
		_, err := naming.Register(t.Context(), db, "files", naming.Endpoint{Addr: "a:1"})
		wantErrors(t, "a cache", client.ErrNoLog, append(errorsOf(t.Context(), db, "files"), err)...)
		if !strings.Contains(err.Error(), "--cache") {
			t.Errorf("the error does not name the cause: %v", err)
		}
	})
}

// openSecured opens a database with users whose password is "secret".
func openSecured(t *testing.T, users ...string) (db *weensydb.DB, login func(user string) *client.Client, change func(users ...string)) {
	file := authtest.File(t, users...)
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: file})
	must(t, err)
	db = openDB(t, weensydb.Config{Security: security})
	login = func(user string) *client.Client {
		return openClient(t, client.Config{Addr: db.MemcacheAddr(), User: user, Password: "secret"})
	}
	return db, login, func(users ...string) {
		authtest.Write(t, file, users...)
		must(t, security.Reload())
	}
}

func TestRights(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db, login, _ := openSecured(t, "server secret write services/files/", "reader secret read services/files/")
	server, reader := login("server"), login("reader")
	expect := watch(t, reader, "files")
	expect("")
	r := register(t, server, "files", "a:1", 1)
	expect("a:1=1")
	r.SetLoad(2)
	expect("a:1=2")

	_, byReader := naming.Register(ctx, reader, "files", naming.Endpoint{Addr: "a:1"})
	_, newByReader := naming.Register(ctx, reader, "files", naming.Endpoint{Addr: "b:1"})
	_, otherName := naming.Register(ctx, server, "files2", naming.Endpoint{Addr: "a:1"})
	_, all := naming.List(ctx, reader, "")
	wantErrors(t, "register and list", client.ErrDenied, byReader, newByReader, otherName, all)
	wantErrors(t, "without the read right", client.ErrDenied, errorsOf(ctx, server, "files")...)
	wantErrors(t, "another name", client.ErrDenied, errorsOf(ctx, reader, "files2")...)
	must(t, r.Deregister(ctx))
	expect("")

	// Without the read right, a restarted server gets the lease when the old one has expired.
	_, err := db.Coordinator().Coordinate(ctx, ctx, &wire.Coordination{Op: wire.Lock, Names: []string{"services/files/a:1"}, TTL: shortTTL.Milliseconds()})
	must(t, err)
	register(t, server, "files", "a:1", 4)
	if endpoints, err := naming.Resolve(ctx, db, "files"); err != nil || describe(endpoints) != "a:1=4" || endpoints[0].TTL < longTTL/2 {
		t.Errorf("after the restart: %v, %v", endpoints, err)
	}
}
