package client_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/recache"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

type loader = func(context.Context) (string, error)

func returning(value string) loader {
	return func(context.Context) (string, error) { return value, nil }
}

// A fetchTest uses the key with the name of its test.
type fetchTest struct {
	*testing.T
	db      client.Cache
	addr    string
	options []client.FetchOption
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
	"stampede": func(f *fetchTest) {
		const clients = 100
		var loads, arrived atomic.Int32
		var all sync.WaitGroup
		for i := range clients {
			own := *f
			if i > 0 {
				own.db = openWith(f, client.Config{Addr: f.addr, Conns: 1})
			}
			own.db = notifying{own.db, sync.OnceFunc(func() { arrived.Add(1) })}
			all.Go(func() {
				own.want("a", func(context.Context) (string, error) {
					loads.Add(1)
					if !testutil.Poll(func() bool { return arrived.Load() == clients }) {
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

// notifying calls answered after each request of a Fetch.
type notifying struct {
	client.Cache
	answered func()
}

func (n notifying) Recache(ctx context.Context, r recache.Request) (recache.Reply, error) {
	defer n.answered()
	return n.Cache.Recache(ctx, r)
}

func TestFetch(t *testing.T) {
	t.Parallel()
	db := openServer(t)
	for _, kind := range []string{"embedded", "network", "memcached"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			f := fetchTest{db: db, addr: db.MemcacheAddr()}
			if kind == "memcached" {
				f.addr = clitest.Memcached(t)
			}
			if kind != "embedded" {
				f.db = openClient(t, f.addr)
			}
			for name, check := range fetchChecks {
				t.Run(name, func(t *testing.T) { check(&fetchTest{T: t, db: f.db, addr: f.addr}) })
			}
		})
	}
}

// alwaysLoading is a Cache in which another caller has just begun each load.
type alwaysLoading struct {
	client.Cache
	requests uint64
}

func (c *alwaysLoading) Recache(context.Context, recache.Request) (recache.Reply, error) {
	c.requests++
	return recache.Reply{CAS: c.requests, Marks: recache.Marks{Lost: true}}, nil
}

func TestFetchStopsWaiting(t *testing.T) {
	db := new(alwaysLoading)
	if (&fetchTest{T: t, db: db}).want("a", returning("a")); db.requests != 4 {
		t.Errorf("it made %d requests, want four claims and no store", db.requests)
	}
}
