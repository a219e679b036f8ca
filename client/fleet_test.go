package client_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/dbtest"
)

func startFleetServer(t *testing.T, addr string, security *weensydb.Security) *weensydb.DB {
	t.Helper()
	return dbtest.Open(t, weensydb.Config{Cache: true, Memory: 64 << 20, Memcache: []string{addr}, Security: security})
}

// A fleetHook remembers the operations, and the last result.
type fleetHook struct {
	ops []string
	err error
}

func (h *fleetHook) Start(_ context.Context, op string, _ []string) func(error) {
	h.ops = append(h.ops, op)
	return func(err error) { h.err = err }
}

func openFleet(t *testing.T, addrs ...string) (*client.Fleet, *fleetHook) {
	t.Helper()
	hook := new(fleetHook)
	f, err := client.OpenFleet(client.Config{Addr: strings.Join(addrs, ","), Timeout: time.Hour, Hook: hook})
	must(t, err)
	t.Cleanup(func() { must(t, f.Close()) })
	return f, hook
}

// fleetPage returns values of 0 to 1,500 bytes, and their keys.
func fleetPage() (map[string][]byte, []string) {
	values := map[string][]byte{}
	for i := range 521 {
		values[fmt.Sprint("key:", i)] = []byte(strings.Repeat(fmt.Sprint(i), i))
	}
	return values, slices.Sorted(maps.Keys(values))
}

func mustMatch(t *testing.T, err error, targets ...error) {
	t.Helper()
	for _, target := range targets {
		if !errors.Is(err, target) {
			t.Fatalf("got %v, want %v", err, target)
		}
	}
}

func errOf[T any](_ T, err error) error { return err }

func TestFleet(t *testing.T) {
	t.Parallel()
	ctx, servers := t.Context(), map[string]*weensydb.DB{}
	for range 3 {
		db := startFleetServer(t, "127.0.0.1:0", nil)
		servers[db.MemcacheAddr()] = db
	}
	f, hook := openFleet(t, slices.Collect(maps.Keys(servers))...)
	values, keys := fleetPage()

	t.Run("many keys", func(t *testing.T) {
		must(t, f.SetMulti(ctx, values, client.Flags(7), client.TTL(time.Hour)))
		mustMatch(t, f.DeleteMulti(ctx, append(keys, "")...), client.ErrKey)
		mustMatch(t, errOf(f.GetMulti(ctx, append(keys, "")...)), client.ErrKey)
		items, err := f.GetMulti(ctx, append(keys, "missing", keys[0])...)
		if len(items) != len(keys) {
			t.Fatalf("found %d keys: %v", len(items), err)
		}
		for _, item := range items {
			clear(item.Value[len(item.Value):cap(item.Value)]) // as append may
		}
		for key, item := range items {
			if item.Key != key || !slices.Equal(item.Value, values[key]) || item.Flags != 7 || time.Until(item.Expiry) < time.Minute {
				t.Fatalf("%s is %+v", key, item)
			}
			must(t, errOf(servers[f.Server(key)].Get(ctx, key)))
		}
		must(t, f.DeleteMulti(ctx, keys[1:]...))
		if items, err := f.GetMulti(ctx, keys...); len(items) != 1 {
			t.Errorf("%d keys are left: %v", len(items), err)
		}
	})
	t.Run("one key and the hook", func(t *testing.T) {
		hook.ops = nil
		mustMatch(t, f.Replace(ctx, "n", nil), client.ErrNotStored)
		must(t, f.Set(ctx, "n", []byte("10")))
		exists := f.Add(ctx, "n", nil)
		mustMatch(t, exists, client.ErrNotStored)
		mustMatch(t, exists, client.ErrExists)
		must(t, errOf(f.Increment(ctx, "n", 5)))
		must(t, errOf(f.IncrementOrAdd(ctx, "n", 20, 0, 0)))
		must(t, errOf(f.Decrement(ctx, "n", 1)))
		must(t, f.Touch(ctx, "n", 0))
		item, err := f.GetAndTouch(ctx, "n", time.Hour)
		if string(item.Value) != "34" || item.Expiry.IsZero() {
			t.Fatalf("got %+v, %v", item, err)
		}
		must(t, f.CompareAndSwap(ctx, item))
		must(t, f.Delete(ctx, "n"))
		must(t, f.Ping(ctx))
		must(t, f.DeleteMulti(ctx, keys...))
		mustMatch(t, errOf(f.Get(ctx, "n")), client.ErrNotFound)
		mustMatch(t, hook.err, client.ErrNotFound)
		const want = "Replace Set Add Increment IncrementOrAdd Decrement Touch GetAndTouch CompareAndSwap Delete Ping DeleteMulti Get"
		if got := strings.Join(hook.ops, " "); got != want {
			t.Errorf("the hook saw %s", got)
		}
	})
	t.Run("errors are not misses", func(t *testing.T) {
		canceled, cancel := context.WithCancel(ctx)
		cancel()
		mustMatch(t, errOf(f.GetMulti(canceled, keys...)), context.Canceled)
		must(t, f.Close())
		mustMatch(t, errOf(f.GetMulti(ctx, keys...)), client.ErrClosed)
	})
}

// The fleet's Timeout is an hour, so an operation that waited for the dead server would fail with ctx.
func TestFleetDeadServer(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), longWait)
	defer cancel()
	live, dead := startFleetServer(t, "127.0.0.1:0", nil), testutil.ReserveAddr(t)
	f, hook := openFleet(t, dead, live.MemcacheAddr())
	values, keys := fleetPage()
	lost := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return f.Server(key) != dead })
	fetchTwice := func() (loads int) {
		for range 2 {
			must(t, errOf(client.Fetch(ctx, f, lost[0], 0, func(context.Context) (int, error) { loads++; return 1, nil })))
		}
		return loads
	}
	for range 2 { // down at the start, and then after it was up
		mustMatch(t, errOf(f.Get(ctx, lost[0])), client.ErrNotFound, client.ErrServerDown)
		mustMatch(t, errOf(f.GetAndTouch(ctx, lost[0], 0)), client.ErrNotFound, client.ErrServerDown)
		mustMatch(t, f.SetMulti(ctx, values), client.ErrServerDown)
		if items, err := f.GetMulti(ctx, keys...); err != nil || len(items) != len(keys)-len(lost) {
			t.Fatalf("found %d keys, want %d: %v", len(items), len(keys)-len(lost), err)
		}
		mustMatch(t, hook.err, client.ErrServerDown)
		mustMatch(t, errOf(live.Get(ctx, lost[0])), client.ErrNotFound)
		for _, err := range []error{f.Delete(ctx, lost[0]), f.Ping(ctx)} {
			mustMatch(t, err, client.ErrServerDown)
			if errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrUnknownOutcome) || !strings.Contains(err.Error(), dead) {
				t.Errorf("got %v, want only that %s is down", err, dead)
			}
		}
		if loads := fetchTwice(); loads != 2 {
			t.Errorf("%d loads without the server", loads)
		}
		db := startFleetServer(t, dead, nil)
		testutil.Eventually(t, "Fetch to use the server again", func() bool { return fetchTwice() == 0 })
		must(t, db.Close())
	}
}

func TestFleetRejectedLogin(t *testing.T) {
	t.Parallel()
	addr := testutil.ReserveAddr(t)
	f, _ := openFleet(t, addr)
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: authtest.File(t, "alice secret read,write")})
	must(t, err)
	startFleetServer(t, addr, security)
	testutil.Eventually(t, "ErrAuth instead of misses", func() bool { return errors.Is(errOf(f.GetMulti(t.Context(), "k")), client.ErrAuth) })

	config := client.Config{Addr: addr, Timeout: longWait, User: "alice", Password: "wrong"}
	mustMatch(t, errOf(client.OpenFleet(config)), client.ErrAuth)
	config.Password = "secret"
	f, err = client.OpenFleet(config)
	must(t, err)
	defer f.Close()
	must(t, f.Set(t.Context(), "k", nil))
}

// A Delete during the load goes to the key's new server, so the old one must not get the value.
func TestFleetKeyMovesDuringFetch(t *testing.T) {
	t.Parallel()
	first, second := startFleetServer(t, "127.0.0.1:0", nil).MemcacheAddr(), startFleetServer(t, "127.0.0.1:0", nil).MemcacheAddr()
	fleet, _ := openFleet(t, first)
	f := &fetchTest{T: t, db: fleet}
	f.want("outdated", func(context.Context) (string, error) {
		must(t, fleet.SetServers(t.Context(), []string{second}))
		f.want("new", returning("new"))
		return "outdated", nil
	})
	f.want("new", failing)
	must(t, fleet.SetServers(t.Context(), []string{first}))
	f.want("newer", returning("newer"))
}
