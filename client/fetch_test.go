package client_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

type loader = func(context.Context) (string, error)

func returning(value string) loader {
	return func(context.Context) (string, error) { return value, nil }
}

func failing(context.Context) (string, error) { return "partial", errors.ErrUnsupported }

// A fetchTest uses the key with the name of its test.
type fetchTest struct {
	*testing.T
	db      client.Cache
	addr    string
	options []client.FetchOption
	wrap    func(client.Cache) client.Cache // what db is wrapped in
}

// fetch has a lease that outlasts the test, so a claim that is not released makes it time out.
func (f *fetchTest) fetch(ctx context.Context, load loader) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, longWait)
	defer cancel()
	return weensydb.Fetch(ctx, f.db, f.Name(), 5*time.Hour, load, append([]client.FetchOption{client.LoadTimeout(time.Hour)}, f.options...)...)
}

func (f *fetchTest) want(want string, load loader) {
	f.Helper()
	if got, err := f.fetch(f.Context(), load); got != want || err != nil {
		f.Errorf("got %.20q, %v, want %.20q", got, err, want)
	}
}

// reload checks that others get "old" during a load, that a failed load can be repeated, and that the result is cached.
func (f *fetchTest) reload() {
	_, err := f.fetch(f.Context(), func(context.Context) (string, error) { return "", errors.ErrUnsupported })
	wantCause(f.T, err, errors.ErrUnsupported, "")
	f.want("new", func(context.Context) (string, error) {
		f.want("old", returning("second loader"))
		return "new", nil
	})
	f.want("new", returning("not cached"))
}

var fetchChecks = map[string]func(f *fetchTest){
	"hit": func(f *fetchTest) {
		f.want("a", returning("a"))
		f.want("a", returning("b"))
		wantTTL(f.T, f.db, f.Name(), 5*time.Hour)
	},
	"delete wins": func(f *fetchTest) {
		f.want("old", func(ctx context.Context) (string, error) { return "old", f.db.Delete(ctx, f.Name()) })
		f.want("older", func(ctx context.Context) (string, error) {
			must(f, f.db.Delete(ctx, f.Name()))
			f.want("new", returning("new"))
			return "older", nil
		})
		f.want("new", returning("not cached"))
	},
	"failed loads": func(f *fetchTest) {
		ctx, cancel := context.WithCancel(f.Context())
		_, err := f.fetch(ctx, func(ctx context.Context) (string, error) { cancel(); return "", ctx.Err() })
		wantCause(f.T, err, context.Canceled, "")
		func() {
			defer func() { recover() }()
			f.fetch(f.Context(), func(context.Context) (string, error) { panic("loader") })
			f.Error("no panic")
		}()
		large := strings.Repeat("x", 2<<20)
		f.want(large, returning(large))
		f.want("a", returning("a"))
	},
	"waiter leaves": func(f *fetchTest) {
		f.want("a", func(ctx context.Context) (string, error) {
			ctx, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
			defer cancel()
			_, err := f.fetch(ctx, returning("b"))
			wantError(f.T, err, "Fetch", f.Name(), context.DeadlineExceeded)
			return "a", nil
		})
	},
	"stuck loader": func(f *fetchTest) {
		other := *f
		f.options = append(f.options, client.LoadTimeout(time.Millisecond))
		f.want("late", func(ctx context.Context) (string, error) {
			<-ctx.Done()
			other.want("a", returning("a"))
			return "late", nil
		})
		f.want("a", returning("not cached"))
	},
	"serve stale": func(f *fetchTest) {
		f.options = append(f.options, client.ServeStale(2*time.Hour))
		f.want("old", returning("old"))
		wantTTL(f.T, f.db, f.Name(), 7*time.Hour)
		must(f, f.db.Touch(f.Context(), f.Name(), time.Hour))
		f.reload()
	},
	"serve stale for ever": func(f *fetchTest) {
		const year = 365 * 24 * time.Hour
		f.options = append(f.options, client.ServeStale(math.MaxInt64))
		must(f, f.db.Set(f.Context(), f.Name(), []byte(`"from 0.4.0"`), client.TTL(100*year)))
		f.want("old", returning("old"))
		f.want("old", failing)
		item, err := f.db.Get(f.Context(), f.Name())
		must(f, err)
		if left := time.Until(item.Expiry); left < year || left > year+6*time.Hour {
			f.Errorf("the item expires in %v", left)
		}
		must(f, f.db.Touch(f.Context(), f.Name(), year-time.Hour))
		f.reload()
	},
	"invalidated": func(f *fetchTest) {
		f.want("old", returning("old"))
		tellAt(f.T, f.addr, "md "+f.Name()+" I\r\n")
		tellAt(f.T, f.addr, "mg "+f.Name()+"\r\n") // wins, and never loads
		f.reload()
	},
	"codec": func(f *fetchTest) {
		other := *f
		f.options = append(f.options, client.ServeStale(2*time.Hour), client.WithCodec(
			func(v any) ([]byte, error) { return []byte(*v.(*string)), nil },
			func(data []byte, v any) error { *v.(*string) = string(data); return nil }))
		f.want("", returning(""))
		must(f, f.db.Touch(f.Context(), f.Name(), time.Hour))
		f.want("raw", func(context.Context) (string, error) {
			f.want("", returning("not cached")) // an empty value is not a placeholder
			return "raw", nil
		})
		if _, err := other.fetch(f.Context(), returning("a")); err == nil || !strings.Contains(err.Error(), "decoding") {
			f.Errorf("with another codec: %v", err)
		}
		f.want("raw", returning("not cached"))
	},
	"get after a failed reload": func(f *fetchTest) {
		f.options = append(f.options, client.ServeStale(2*time.Hour))
		f.want("old", returning("old"))
		must(f, f.db.Touch(f.Context(), f.Name(), time.Hour))
		wantCause(f.T, errOf(f.fetch(f.Context(), failing)), errors.ErrUnsupported, "")
		wantTTL(f.T, f.db, f.Name(), time.Hour) // with a Get
		f.want("new", returning("new"))
	},
	"stale if error": func(f *fetchTest) {
		var j journal
		f.options = append(f.options, client.ServeStale(2*time.Hour), client.StaleIfError(), client.WithHook(&j))
		hit, miss, stale := "FetchHit "+f.Name()+": <nil>", "FetchMiss "+f.Name()+": <nil>", "FetchStale "+f.Name()+": <nil>"
		failed := "FetchMiss " + f.Name() + ": " + errors.ErrUnsupported.Error()
		wantCause(f.T, errOf(f.fetch(f.Context(), failing)), errors.ErrUnsupported, "")
		f.want("old", returning("old"))
		f.want("old", failing)
		j.want(f.T, failed, miss, hit)
		must(f, f.db.Touch(f.Context(), f.Name(), time.Hour))
		f.want("old", failing)
		j.want(f.T, failed, stale)
		f.want("new", func(context.Context) (string, error) {
			f.want("old", failing)
			return "new", nil
		})
		j.want(f.T, stale, miss)
	},
	"undecodable": func(f *fetchTest) {
		var j journal
		f.options = append(f.options, client.LoadIfUndecodable(), client.WithHook(&j))
		must(f, f.db.Set(f.Context(), f.Name(), []byte("{")))
		f.want("a", returning("a"))
		if len(j) != 2 || !strings.HasPrefix(j[0], "FetchError") || !strings.Contains(j[0], "decoding") {
			f.Errorf("the hook saw %q", j)
		}
		f.want("a", returning("not cached"))
	},
	"stampede": func(f *fetchTest) {
		const clients = 30
		var loads, arrived atomic.Int32
		var all sync.WaitGroup
		for i := range clients {
			own := *f
			if i > 0 {
				answered := notifying(sync.OnceFunc(func() { arrived.Add(1) }))
				own.db = f.wrap(openWith(f, client.Config{Addr: f.addr, Conns: 1, Hook: answered}))
			}
			all.Go(func() {
				own.want("a", func(context.Context) (string, error) {
					loads.Add(1)
					if !testutil.Poll(func() bool { return arrived.Load() == clients-1 }) {
						f.Errorf("only %d clients got a reply during the load", arrived.Load())
					}
					return "a", nil
				})
			})
		}
		if all.Wait(); loads.Load() != 1 {
			f.Errorf("the loader ran %d times", loads.Load())
		}
	},
}

// notifying is a Hook that is called after each request.
type notifying func()

func (n notifying) Start(context.Context, string, []string) func(error) { return func(error) { n() } }

func TestFetch(t *testing.T) {
	t.Parallel()
	db := openServer(t)
	for _, kind := range []string{"embedded", "network", "memcached", "wrapped", "prefixed", "hashed"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f := fetchTest{db: db, addr: db.MemcacheAddr(), wrap: func(db client.Cache) client.Cache { return db }}
			checks := maps.Clone(fetchChecks)
			switch kind {
			case "memcached":
				f.addr = clitest.Memcached(t)
			case "wrapped":
				f.wrap = func(db client.Cache) client.Cache { return struct{ client.Cache }{db} }
			case "prefixed":
				f.wrap = func(db client.Cache) client.Cache { return rewriting{db, prefix("a:")} }
			case "hashed":
				f.wrap = func(db client.Cache) client.Cache { return rewriting{db, hashed("a:")} }
			}
			if kind == "prefixed" || kind == "hashed" {
				delete(checks, "invalidated") // it bypasses the wrapper
				delete(checks, "stuck loader")
			}
			if kind != "embedded" {
				f.db = f.wrap(openClient(t, f.addr))
			}
			for name, check := range checks {
				t.Run(name, func(t *testing.T) { check(&fetchTest{T: t, db: f.db, addr: f.addr, wrap: f.wrap}) })
			}
		})
	}
}

// alwaysLoading is a Cache in which another caller has just begun each load.
type alwaysLoading struct {
	client.Cache
	requests uint64
}

func (c *alwaysLoading) Get(context.Context, string) (client.Item, error) {
	c.requests++
	return client.Item{CAS: c.requests, Expiry: time.Now().Add(time.Minute)}, nil
}

func TestFetchStopsWaiting(t *testing.T) {
	db := new(alwaysLoading)
	if (&fetchTest{T: t, db: db}).want("a", returning("a")); db.requests != 4 {
		t.Errorf("it made %d requests, want four claims and no store", db.requests)
	}
}

// A deadline that ends while the placeholder is being synced must not leave it behind.
func TestFetchLeavesDuringFsync(t *testing.T) {
	t.Parallel()
	db := dbtest.Open(t, weensydb.Config{Dir: t.TempDir()})
	for i := range 10 {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			f := &fetchTest{T: t, db: db}
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Microsecond<<i)
			defer cancel()
			f.fetch(ctx, failing)
			f.want("a", returning("a"))
		})
	}
}
