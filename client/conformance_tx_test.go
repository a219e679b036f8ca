package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
)

// They are built together with the mutants of Fetch.
var txMutants = []testutil.Mutant{{
	Name: "a read does not check earlier ones", Test: "TestJobs", File: "client/txentry.go",
	Old: "if !e.known && e.step.Guarded {", New: "if !active && !e.known && e.step.Guarded {",
}, {
	Name: "a read does not check earlier misses", Test: "TestJobs", File: "client/txentry.go",
	Old: "e.known = stored ==", New: "e.known = active && !e.stored || stored ==",
}, {
	Name: "a read does not check the prefetched keys", Test: "TestJobs", File: "client/txentry.go",
	Old: "if e.known && !e.step.Guarded {", New: "if !active && e.known && !e.step.Guarded {",
}, {
	Name: "an ignored error commits the rest", Test: "TestConformance", File: "client/update.go",
	Old: "err := tx.err\n", New: "err := tx.err; if active { err = nil }\n",
}, {
	Name: "a retry prefetches nothing", Test: "TestUpdateRequests", File: "client/update.go",
	Old: "tx.prefetch(keys, learned)", New: "tx.prefetch(keys, map[bool][]string{false: learned}[active])",
}}

func checkUndeclared(t *testing.T, db database) {
	ctx := t.Context()
	must(t, db.SetMulti(ctx, map[string][]byte{"head": []byte("a"), "a": []byte("1"), "b": []byte("2")}))
	var seen []string
	must(t, db.Update(ctx, nil, func(tx *client.Tx) error {
		head, err := tx.Get("head")
		must(t, err)
		if len(seen) == 0 {
			must(t, db.SetMulti(ctx, map[string][]byte{"head": []byte("b"), "a": []byte("3")}))
		}
		item, err := tx.Get(string(head.Value))
		seen = append(seen, fmt.Sprintf("%s %v", item.Value, errors.Is(err, client.ErrAborted)))
		if err != nil {
			return errors.New("the function's own error")
		}
		return errors.Join(tx.Set("copy", item.Value), tx.Delete(item.Key))
	}))
	if want := []string{" true", "2 false"}; !slices.Equal(seen, want) {
		t.Errorf("the function saw %q, want %q", seen, want)
	}
	wantValue(t, db, "copy", "2")
	wantError(t, db.Delete(ctx, "b"), "Delete", "b", client.ErrNotFound)

	ending, cancel := context.WithCancel(ctx)
	defer cancel()
	calls := 0
	err := db.Update(ending, nil, func(tx *client.Tx) error {
		tx.Get("a")
		must(t, db.Set(ctx, "a", nil))
		if calls++; calls == 2 {
			cancel() // in an attempt, and not in a pause
		}
		return tx.Set("copy", nil)
	})
	wantError(t, err, "Update", "a", client.ErrAborted)
	mustMatch(t, err, context.Canceled)
}

func checkDoomed(t *testing.T, db database) {
	ctx := t.Context()
	must(t, db.Set(ctx, "text", []byte("x")))
	for _, c := range []struct {
		key  string
		want error
		fail func(tx *client.Tx)
	}{
		{"", client.ErrKey, func(tx *client.Tx) { tx.Set("", nil) }},
		{"", client.ErrKey, func(tx *client.Tx) { tx.Get("") }},
		{"a box", client.ErrKey, func(tx *client.Tx) { tx.Send("a box", nil) }},
		{"text", client.ErrNotNumber, func(tx *client.Tx) { tx.Increment("text", 1) }},
	} {
		for _, result := range []error{nil, client.ErrNotFound} {
			err := db.Update(ctx, nil, func(tx *client.Tx) error {
				must(t, tx.Set("half", nil))
				c.fail(tx)
				wantError(t, tx.Delete("text"), "Delete", c.key, c.want)
				return result
			})
			wantError(t, err, "Update", c.key, c.want)
		}
	}
	must(t, db.Update(ctx, nil, func(tx *client.Tx) error {
		wantError(t, tx.Delete("half"), "Delete", "half", client.ErrNotFound)
		mustMatch(t, tx.Add("text", nil), client.ErrExists)
		return tx.Set("whole", []byte("yes"))
	}))
	wantValue(t, db, "whole", "yes")
}

func checkReadLimits(t *testing.T, db database) {
	ctx := t.Context()
	_, keys := numbered("k", 1030)
	read := func(keys []string) func(tx *client.Tx) error {
		return func(tx *client.Tx) error {
			for _, key := range keys {
				tx.Get(key)
			}
			return nil
		}
	}
	wantCause(t, db.Update(ctx, keys[:1020], read(keys)), client.ErrTooLarge, "1,024 keys")
	must(t, db.Update(ctx, keys[:1024], read(append(keys[1024:], keys[1020:1024]...)))) // unused keys make room

	large := keys[:9] // too large for one request
	for _, key := range large {
		must(t, db.Set(ctx, key, make([]byte, 1e6)))
	}
	calls := 0
	must(t, db.Update(ctx, nil, func(tx *client.Tx) error {
		read(large)(tx)
		if calls++; calls == 1 {
			must(t, db.Set(ctx, large[0], make([]byte, 1e6)))
		}
		return tx.Set("done", nil)
	}))
	if calls != 2 {
		t.Errorf("%d calls, want 2", calls)
	}
}

// checkTxModel compares random changes in a transaction with the same changes outside.
func checkTxModel(t *testing.T, db database) {
	ctx := t.Context()
	describe := func(result any, err error) string {
		if item, ok := result.(client.Item); ok {
			hours := max(time.Until(item.Expiry), 0).Round(time.Hour)
			result = fmt.Sprintf("%q %d %v", item.Value, item.Flags, hours)
		}
		return fmt.Sprint(result, errors.Unwrap(err))
	}
	for range 150 {
		var declared, history []string
		if testutil.N(2) == 0 {
			declared = []string{"inside"}
		}
		must(t, db.Update(ctx, declared, func(tx *client.Tx) error {
			for range 1 + testutil.N(4) {
				n, ttl := uint64(testutil.N(120)), time.Duration(testutil.N(4))*time.Hour
				value := strconv.AppendUint(nil, n, 10)
				options := []client.Option{client.Flags(uint32(n)), client.TTL(ttl), client.KeepTTL()}[:testutil.N(4)]
				var got, want string
				op := testutil.N(8)
				switch op {
				case 0:
					got, want = describe(tx.Get("inside")), describe(db.Get(ctx, "outside"))
				case 1:
					got, want = describe(0, tx.Set("inside", value, options...)), describe(0, db.Set(ctx, "outside", value, options...))
				case 2:
					got, want = describe(0, tx.Add("inside", value, options...)), describe(0, db.Add(ctx, "outside", value, options...))
				case 3:
					got, want = describe(0, tx.Delete("inside")), describe(0, db.Delete(ctx, "outside"))
				case 4:
					got, want = describe(0, tx.Touch("inside", ttl)), describe(0, db.Touch(ctx, "outside", ttl))
				case 5:
					got, want = describe(tx.Increment("inside", n)), describe(db.Increment(ctx, "outside", n))
				case 6:
					got, want = describe(tx.Decrement("inside", n)), describe(db.Decrement(ctx, "outside", n))
				case 7:
					got, want = describe(tx.IncrementOrAdd("inside", 1, n, ttl)), describe(db.IncrementOrAdd(ctx, "outside", 1, n, ttl))
				}
				if history = append(history, fmt.Sprint(op, n, ttl, len(options))); got != want {
					t.Fatalf("after %q: %s, want %s", history, got, want)
				}
			}
			return nil
		}))
		if got, want := describe(db.Get(ctx, "inside")), describe(db.Get(ctx, "outside")); got != want {
			t.Fatalf("the commit of %q leaves %s, want %s", history, got, want)
		}
	}

	must(t, db.Set(ctx, "touched", nil))
	before, err := db.Get(ctx, "touched")
	must(t, err)
	must(t, db.Update(ctx, nil, func(tx *client.Tx) error { return tx.Touch("touched", time.Hour) }))
	must(t, db.CompareAndSwap(ctx, before)) // a touch keeps the token
}

func checkFaults(t *testing.T, db database) {
	ctx, long, large := t.Context(), strings.Repeat("k", 251), make([]byte, 2<<20)
	_, err := db.GetMulti(ctx, "a", long, "b")
	wantError(t, err, "GetMulti", long, client.ErrKey)
	wantError(t, db.Update(ctx, []string{"a", long, "b"}, put("")), "Update", long, client.ErrKey)

	must(t, db.Set(ctx, "touched", nil))
	after := func(last func(tx *client.Tx) error) func(tx *client.Tx) error {
		return func(tx *client.Tx) error {
			tx.Get("missing") // these steps have two requests each
			tx.Touch("touched", 0)
			return errors.Join(last(tx), tx.Set("other", nil))
		}
	}
	setLarge := after(func(tx *client.Tx) error { return tx.Set("large", large) })
	wantError(t, db.Update(ctx, nil, setLarge), "Update", "large", client.ErrTooLarge)
	wantCause(t, db.Prepare(ctx, "t1", nil, setLarge), client.ErrTooLarge, `Prepare "t1": "large": `)
	wantError(t, db.Update(ctx, nil, after(func(tx *client.Tx) error {
		return errors.Join(tx.SendAfter("first", nil, time.Hour), tx.Send("second", large))
	})), "Update", "second", client.ErrTooLarge)
	g := lock(t, db.Mutex("lock"))
	must(t, g.Unlock(ctx))
	wantError(t, db.Update(ctx, nil, after(func(tx *client.Tx) error {
		tx.Fenced(g)
		return nil
	})), "Update", "lock", client.ErrLost)
}

func checkPrepareUndeclared(t *testing.T, db database) {
	ctx := t.Context()
	must(t, db.Prepare(ctx, "t1", []string{"declared"}, func(tx *client.Tx) error {
		must(t, db.Set(ctx, "declared", nil)) // the next read notices that
		tx.Get("read")
		return tx.Set("written", nil)
	}))
	all, err := db.Prepared(ctx)
	must(t, err)
	if got := slices.Sorted(slices.Values(all[0].Keys)); !slices.Equal(got, []string{"declared", "read", "written"}) {
		t.Errorf("it holds %q", got)
	}
	must(t, db.CommitPrepared(ctx, "t1"))
}

func checkCancel(t *testing.T, db jobDatabase, name, key string) {
	ctx, box := t.Context(), db.Mailbox(name)
	numbers := make([]uint64, 5)
	var err error
	for i, delay := range []time.Duration{0, time.Hour} {
		numbers[i], err = box.Schedule(ctx, []byte(fmt.Sprint(i)), delay)
		must(t, err)
	}
	must(t, db.Update(ctx, nil, func(tx *client.Tx) error {
		return errors.Join(tx.Set(key, nil),
			tx.Schedule(name, []byte("2"), time.Hour, &numbers[2]), tx.Send(name+":other", nil),
			tx.Schedule(name, []byte("3"), 0, &numbers[3]), tx.Schedule(name, []byte("4"), time.Hour, &numbers[4]))
	}))
	var peeked []uint64
	for m, err := range box.Peek(ctx) {
		must(t, err)
		peeked = append(peeked, m.Number)
	}
	if !slices.Equal(numbers, peeked) {
		t.Fatalf("the sends report %v, and Peek %v", numbers, peeked)
	}

	leased, err := box.Take(ctx)
	must(t, err)
	wantError(t, db.Mailbox(name+":other").Cancel(ctx, numbers[0]), "Cancel", name+":other", client.ErrNotFound)
	wantError(t, box.Cancel(ctx, 0), "Cancel", name, client.ErrNotFound)
	wantError(t, db.Mailbox("a box").Cancel(ctx, 1), "Cancel", "a box", client.ErrKey)
	for _, number := range numbers {
		must(t, box.Cancel(ctx, number))
		wantError(t, box.Cancel(ctx, number), "Cancel", name, client.ErrNotFound)
	}
	wantError(t, db.Update(ctx, nil, func(tx *client.Tx) error {
		tx.Ack(leased)
		return tx.Schedule(name, nil, 0, &numbers[0])
	}), "Update", name, client.ErrLost)
	wantMessages(t, box)
}

// checkOneInstant moves a token between keys, so that exactly one exists at any instant. The moves are concurrent,
// and others fall between two reads.
func checkOneInstant(t *testing.T, db jobDatabase, name, key string) {
	ctx := t.Context()
	keys := []string{key, name + ":a", name + ":b", name + ":c"}
	must(t, db.Set(ctx, keys[0], nil))
	move := func() error {
		to := keys[testutil.N(len(keys))]
		return db.Update(ctx, nil, func(tx *client.Tx) error {
			for _, key := range keys {
				tx.Delete(key)
			}
			return tx.Set(to, nil)
		})
	}
	must(t, testutil.Concurrently(4, func(int) (err error) {
		for i := 0; i < 25 && err == nil; i++ {
			disturbAt := testutil.N(len(keys))
			err = db.Update(ctx, keys[testutil.N(len(keys)+1):], func(tx *client.Tx) error {
				found := 0
				for j, key := range keys {
					if _, err := tx.Get(key); err == nil {
						found++
					} else if !errors.Is(err, client.ErrNotFound) {
						return err
					}
					if j == disturbAt {
						disturbAt = -1
						if err := move(); err != nil {
							return err
						}
					}
				}
				if found != 1 {
					t.Errorf("the function has seen %d tokens", found)
				}
				return nil
			})
		}
		return err
	}))
}

// A readLog records the keys of each read, with a bar after those that are only checked.
type readLog struct {
	client.Coordinator
	reads []string
}

func (l *readLog) Reread(ctx context.Context, keys []string, known int) (map[string]client.Item, error) {
	l.reads = append(l.reads, strings.Join(keys[:known], "")+"|"+strings.Join(keys[known:], ""))
	return l.Coordinator.Reread(ctx, keys, known)
}

func TestUpdateRequests(t *testing.T) {
	ctx, db := t.Context(), openServer(t)
	log, calls := &readLog{Coordinator: db.Coordinator()}, 0
	must(t, client.Transact(ctx, log, "", []string{"a"}, func(tx *client.Tx) error {
		tx.Get("a")
		tx.Set("w", nil)
		tx.Get("b")
		tx.Delete("c")
		if calls++; calls == 1 {
			must(t, db.Set(ctx, "b", nil))
		}
		return nil
	}))
	if want := []string{"|a", "a|b", "ab|c", "|abc"}; !slices.Equal(log.reads, want) {
		t.Errorf("the reads are %q, want %q", log.reads, want)
	}
}

func TestUpdateReturnsBothErrors(t *testing.T) {
	ctx, db := t.Context(), openServer(t)
	must(t, db.Set(ctx, "text", []byte("x")))
	for own, matches := range map[error]bool{errors.New("own"): true, client.ErrNotFound: false} {
		err := db.Update(ctx, nil, func(tx *client.Tx) error {
			tx.Increment("text", 1)
			return own
		})
		if errors.Is(err, own) != matches || !errors.Is(err, client.ErrNotNumber) {
			t.Errorf("got %v", err)
		}
	}
}

func TestRetryNeedsNoKeyOfTheLastAttempt(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), openServer(t)
	must(t, db.SetMulti(ctx, map[string][]byte{"pointer": []byte("old"), "old": nil, "new": nil}))
	must(t, db.Update(ctx, nil, func(tx *client.Tx) error {
		pointer, _ := tx.Get("pointer")
		_, err := tx.Get(string(pointer.Value))
		if string(pointer.Value) == "old" {
			must(t, db.Set(ctx, "pointer", []byte("new")))
			_, err = tx.Get("other") // finds the conflict
			must(t, db.Prepare(ctx, "holder", nil, func(tx *client.Tx) error { return tx.Set("old", nil) }))
		}
		return err
	}))
}
