package client_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"strings"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// A database is what a program uses, whether it is in it or on the network.
type database = client.Database

// behaviours are what both do alike. Each begins with an empty database.
var behaviours = []struct {
	name  string
	check func(t *testing.T, db database)
}{
	{"the outcome of each method", checkOutcomes},
	{"an item comes back as it was stored", checkItem},
	{"values belong to the caller", checkOwnership},
	{"keys and values of any bytes", checkBytes},
	{"keys that need base64", checkEncodedKeys},
	{"bad keys", checkBadKeys},
	{"keys that are words of the protocol", checkWords},
	{"conditions", checkConditions},
	{"numbers", checkNumbers},
	{"exchange", checkExchange},
	{"several at once", checkMulti},
	{"several writes", checkWriteMulti},
	{"several writes with a held key", checkWriteMultiHeld},
	{"a counter with an initial value", checkIncrementOrAdd},
	{"keep the TTL", checkKeepTTL},
	{"a placeholder of Fetch", checkPlaceholder},
	{"a placeholder of Fetch, changed", checkPlaceholderWrites},
	{"ping and stats", checkStats},
	{"errors name their cause", checkCauses},
	{"expiry", checkExpiry},
	{"touch", checkTouch},
	{"too large", checkTooLarge},
	{"all", checkAll},
	{"list", checkList},
	{"delete by prefix", checkDeletePrefix},
	{"update", checkUpdate},
	{"update, what it may read and change", checkUpdateLimits},
	{"update, without declared keys", checkUndeclared},
	{"update, doomed by an error", checkDoomed},
	{"update, the limits of reads", checkReadLimits},
	{"update, like the methods of the database", checkTxModel},
	{"update, who is at fault", checkFaults},
	{"prepare, without declared keys", checkPrepareUndeclared},
	{"a bank", func(t *testing.T, db database) { must(t, bank(t.Context(), db, 8, 50)) }},
	{"a prepared transaction", checkPrepared},
	{"a prepared transaction that is aborted", checkAbortPrepared},
	{"who waits for a held key", checkHeld},
	{"a lock of a prepared transaction", checkPreparedFence},
	{"all, while a transaction is prepared", checkPreparedAll},
	{"a lock", checkLock},
	{"a lock, waited for in order", checkLockOrder},
	{"a lock, and who goes while it waits", checkLockLeave},
	{"a lock that is renewed", checkRenewal},
	{"several locks", checkLockAll},
	{"the list of locks", checkLockList},
	{"a fenced update", checkFenced},
	{"a mailbox", checkMailbox},
	{"a message, acknowledged with its effect", checkAck},
	{"an election", checkElection},
	{"locks and mailboxes of a database that closes", checkLocksClosed},
	{"a context that has ended", checkEndedContext},
	{"closed", checkClosed},
}

// TestConformance: a program moves from an embedded database to one on the network
// by changing the line that opens it.
func TestConformance(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	for _, b := range behaviours {
		t.Run("embedded/"+b.name, func(t *testing.T) { b.check(t, openServer(t)) })
		t.Run("network/"+b.name, func(t *testing.T) { b.check(t, openClient(t, openServer(t).MemcacheAddr())) })
	}
}

var wantError = dbtest.WantError

// checkOutcomes calls each method on a key without an item, with a text, and with a number.
func checkOutcomes(t *testing.T, db database) {
	checkOutcomesOf(t, db, "a")
}

func checkOutcomesOf(t *testing.T, db database, key string) {
	ctx := t.Context()
	missing := map[string]error{"Get": client.ErrNotFound, "GetAndTouch": client.ErrNotFound, "Replace": client.ErrNotStored,
		"CompareAndSwap": client.ErrNotFound, "Delete": client.ErrNotFound, "Increment": client.ErrNotFound,
		"Decrement": client.ErrNotFound, "Exchange": client.ErrNotFound, "Touch": client.ErrNotFound}
	text := map[string]error{"Add": client.ErrNotStored, "CompareAndSwap": client.ErrExists,
		"Increment": client.ErrNotNumber, "Decrement": client.ErrNotNumber, "IncrementOrAdd": client.ErrNotNumber}
	number := map[string]error{"Add": client.ErrNotStored, "CompareAndSwap": client.ErrExists}
	for _, op := range append(dbtest.OperationsOn(key), dbtest.All(key)) {
		must(t, db.Set(ctx, "b", nil))
		must(t, db.DeleteMulti(ctx, key))
		wantError(t, op.Call(ctx, db), op.Name, op.Key, missing[op.Name])
		for value, want := range map[string]map[string]error{"Hi": text, "": text, "41": number} {
			must(t, db.Set(ctx, key, []byte(value)))
			wantError(t, op.Call(ctx, db), op.Name, op.Key, want[op.Name])
		}
	}
}

func checkItem(t *testing.T, db database) {
	ctx := t.Context()
	must(t, db.Set(ctx, "a", []byte("one"), client.Flags(7)))
	first, err := db.Get(ctx, "a")
	must(t, err)
	if first.Key != "a" || string(first.Value) != "one" || first.Flags != 7 || !first.Expiry.IsZero() || first.CAS == 0 {
		t.Errorf("stored one with flags 7, got %+v", first)
	}
	must(t, db.Set(ctx, "a", nil))
	if again, err := db.Get(ctx, "a"); err != nil || again.Flags != 0 || len(again.Value) != 0 || again.CAS == first.CAS || again.ID != first.ID {
		t.Errorf("a set without options: %+v, %v", again, err)
	}
}

// checkOwnership: neither side's changes of a value reach the other's.
func checkOwnership(t *testing.T, db database) {
	ctx, value := t.Context(), []byte("value")
	must(t, db.Set(ctx, "a", value))
	clear(value)
	first, err := db.Get(ctx, "a")
	must(t, err)
	clear(first.Value)
	for it, err := range db.All(ctx, "") {
		must(t, err)
		if string(it.Value) != "value" {
			t.Errorf("All gives %q", it.Value)
		}
		clear(it.Value)
	}
	kept, err := db.Get(ctx, "a")
	must(t, err)
	must(t, db.Set(ctx, "a", []byte("other")))
	if string(kept.Value) != "value" {
		t.Errorf("it has become %q", kept.Value)
	}
}

func checkBytes(t *testing.T, db database) {
	large := strings.Repeat("0123456789abcde\n", 1<<15) // 512 KiB
	for _, key := range []string{"k", strings.Repeat("k", 250), "\x00\xff\t", "schlüssel"} {
		for _, value := range []string{"", "\r\n", "END\r\nEN\r\n", "\x00", key, large} {
			must(t, db.Set(t.Context(), key, []byte(value)))
			if it, err := db.Get(t.Context(), key); err != nil || string(it.Value) != value || it.Key != key {
				t.Errorf("%q: %d bytes, %v, want %d", key, len(it.Value), err, len(value))
			}
		}
	}
}

func checkBadKeys(t *testing.T, db database) {
	for _, key := range []string{"", strings.Repeat("k", 251), strings.Repeat("k", 1<<20)} {
		for _, op := range dbtest.OperationsOn(key) {
			err := op.Call(t.Context(), db)
			wantError(t, err, op.Name, op.Key, client.ErrKey)
			if length := len(fmt.Sprint(err)); length > 1000 {
				t.Errorf("%s: the message has %d bytes", op.Name, length)
			}
		}
	}
}

// checkWords: a request whose key is taken for something else may have no reply, and then its
// caller gets that of another.
func checkWords(t *testing.T, db database) {
	for _, key := range []string{"noreply", "0", "q"} {
		for _, op := range dbtest.OperationsOn(key) {
			must(t, db.Set(t.Context(), "b", []byte("1")))
			must(t, db.Set(t.Context(), key, []byte("1")))
			want := map[string]error{"Add": client.ErrNotStored, "CompareAndSwap": client.ErrExists}[op.Name]
			wantError(t, op.Call(t.Context(), db), op.Name, op.Key, want)
		}
	}
}

func checkConditions(t *testing.T, db database) {
	ctx := t.Context()
	must(t, db.Add(ctx, "a", []byte("one"), client.Flags(7)))
	wantError(t, db.Add(ctx, "a", nil), "Add", "a", client.ErrNotStored)
	mustMatch(t, db.Add(ctx, "a", nil), client.ErrExists)
	if err := db.Replace(ctx, "missing", nil); errors.Is(err, client.ErrExists) {
		t.Errorf("%v matches ErrExists", err)
	}
	it, err := db.Get(ctx, "a")
	must(t, err)
	it.Value = []byte("two")
	must(t, db.CompareAndSwap(ctx, it))
	wantError(t, db.CompareAndSwap(ctx, it), "CompareAndSwap", "a", client.ErrExists)
	wantError(t, db.CompareAndSwap(ctx, client.Item{Key: "a"}), "CompareAndSwap", "a", client.ErrExists)
	if now, err := db.Get(ctx, "a"); err != nil || string(now.Value) != "two" || now.Flags != 7 || now.CAS == it.CAS {
		t.Errorf("after the swap: %+v, %v", now, err)
	}
	must(t, db.Replace(ctx, "a", []byte("three"), client.Flags(8)))
	if it, err := db.Get(ctx, "a"); err != nil || string(it.Value) != "three" || it.Flags != 8 {
		t.Errorf("replaced: %+v, %v", it, err)
	}
	must(t, db.Delete(ctx, "a"))
	wantError(t, db.Delete(ctx, "a"), "Delete", "a", client.ErrNotFound)
}

func checkNumbers(t *testing.T, db database) {
	ctx := t.Context()
	for _, c := range []struct {
		value string
		count func(context.Context, string, uint64) (uint64, error)
		delta uint64
		want  uint64
		left  string
	}{
		{"41", db.Increment, 1, 42, "42"},
		{"99", db.Increment, 1, 100, "100"},
		{"18446744073709551615", db.Increment, 2, 1, "1                   "},
		{"0", db.Increment, math.MaxUint64, math.MaxUint64, "18446744073709551615"},
		{"10", db.Decrement, 1, 9, "9 "},
		{"10", db.Decrement, 11, 0, "0 "},
	} {
		must(t, db.Set(ctx, "n", []byte(c.value)))
		got, err := c.count(ctx, "n", c.delta)
		it, _ := db.Get(ctx, "n")
		if err != nil || got != c.want || string(it.Value) != c.left {
			t.Errorf("%s and %d: %d, %v, left %q; want %d, left %q", c.value, c.delta, got, err, it.Value, c.want, c.left)
		}
	}
}

// checkExchange: values and flags change places; IDs and expiries do not.
func checkExchange(t *testing.T, db database) {
	ctx := t.Context()
	must(t, db.Set(ctx, "a", []byte("one"), client.Flags(1), client.TTL(time.Hour)))
	must(t, db.Set(ctx, "b", []byte("zwei"), client.Flags(2)))
	before, err := db.GetMulti(ctx, "a", "b")
	must(t, err)
	must(t, db.Exchange(ctx, "a", "b"))
	_, remote := db.(*client.Client) // which derives an expiry from the seconds that remain
	for key, want := range map[string]client.Item{"a": {Value: []byte("zwei"), Flags: 2}, "b": {Value: []byte("one"), Flags: 1}} {
		got, err := db.Get(ctx, key)
		must(t, err)
		was := before[key]
		sameExpiry := got.Expiry.IsZero() == (key == "b") && (remote || got.Expiry.Equal(was.Expiry))
		if string(got.Value) != string(want.Value) || got.Flags != want.Flags || got.ID != was.ID || got.CAS == was.CAS || !sameExpiry {
			t.Errorf("%s was %+v, is %+v", key, was, got)
		}
	}
	must(t, db.Exchange(ctx, "a", "a"))
	wantError(t, db.Exchange(ctx, "a", "c"), "Exchange", "a c", client.ErrNotFound)
}

func checkMulti(t *testing.T, db database) {
	ctx := t.Context()
	var keys []string
	for i := range 1500 {
		keys = append(keys, fmt.Sprint("key", i))
		if i%3 > 0 {
			must(t, db.Set(ctx, keys[i], []byte(keys[i]), client.Flags(uint32(i))))
		}
	}
	items, err := db.GetMulti(ctx, append(keys, "key1", "key0")...)
	must(t, err)
	if len(items) != 1000 {
		t.Errorf("%d items, want 1000", len(items))
	}
	for key, it := range items {
		if it.Key != key || string(it.Value) != key || fmt.Sprint("key", it.Flags) != key || it.CAS == 0 {
			t.Errorf("%s: %+v", key, it)
		}
	}
	if items, err := db.GetMulti(ctx); err != nil || items == nil || len(items) > 0 {
		t.Errorf("of no keys: %v, %v", items, err)
	}
}

// checkExpiry: to the second, and never early.
func checkExpiry(t *testing.T, db database) {
	ctx, now := t.Context(), time.Now()
	next := now.Truncate(time.Second).Add(time.Hour)
	for name, c := range map[string]struct {
		option client.Option
		want   time.Time
	}{
		"a TTL of an hour":     {client.TTL(time.Hour), now.Add(time.Hour)},
		"a TTL of 40 days":     {client.TTL(40 * 24 * time.Hour), now.Add(40 * 24 * time.Hour)},
		"a moment":             {client.ExpireAt(next), next},
		"never":                {client.TTL(0), time.Time{}},
		"never, as a time":     {client.ExpireAt(time.Time{}), time.Time{}},
		"the later one counts": {func(p *lowlevel.Properties) { client.TTL(time.Minute)(p); client.ExpireAt(next)(p) }, next},
	} {
		must(t, db.Set(ctx, "a", nil, c.option))
		it, err := db.Get(ctx, "a")
		must(t, err)
		late := it.Expiry.Sub(c.want)
		if it.Expiry.IsZero() != c.want.IsZero() || late < -time.Second || late > time.Since(now)+time.Second {
			t.Errorf("%s: it expires at %v, want %v", name, it.Expiry, c.want)
		}
	}
	for name, option := range map[string]client.Option{
		"negative TTL": client.TTL(-1), "a second ago": client.ExpireAt(now.Add(-time.Second)),
		"1970": client.ExpireAt(time.Unix(100, 0)), "before that": client.ExpireAt(time.Unix(math.MinInt64/2, 0)),
	} {
		must(t, db.Set(ctx, "a", nil, option))
		if _, err := db.Get(ctx, "a"); !errors.Is(err, client.ErrNotFound) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func checkTouch(t *testing.T, db database) {
	ctx := t.Context()
	must(t, db.Set(ctx, "a", []byte("one"), client.Flags(3)))
	before, err := db.Get(ctx, "a")
	must(t, err)
	for _, ttl := range []time.Duration{time.Hour, 0} {
		must(t, db.Touch(ctx, "a", ttl))
		touched, err := db.Get(ctx, "a")
		must(t, err)
		must(t, db.Touch(ctx, "a", time.Minute))
		again, err := db.GetAndTouch(ctx, "a", ttl)
		must(t, err)
		for _, it := range []client.Item{touched, again} {
			if it.Expiry.IsZero() != (ttl == 0) || ttl > 0 && time.Until(it.Expiry) < ttl/2 || string(it.Value) != "one" || it.Flags != 3 || it.CAS != before.CAS {
				t.Errorf("touched by %v: %+v, all else as in %+v", ttl, it, before)
			}
		}
	}
	must(t, db.Touch(ctx, "a", -1))
	wantError(t, db.Touch(ctx, "a", 0), "Touch", "a", client.ErrNotFound)
}

func checkTooLarge(t *testing.T, db database) {
	must(t, db.Set(t.Context(), "a", []byte("old")))
	large := make([]byte, 1<<20)
	wantError(t, db.Set(t.Context(), "a", large), "Set", "a", client.ErrTooLarge)
	must(t, db.Set(t.Context(), "b", large[:len(large)-1]))
	wantValue(t, db, "a", "old")
}

func checkAll(t *testing.T, db database) {
	ctx := t.Context()
	want := map[string]string{}
	for i := range 700 {
		key := fmt.Sprint([]string{"user:", "order:", "order%20\t:"}[i%3], i)
		must(t, db.Set(ctx, key, make([]byte, i%50*100), client.Flags(uint32(i)), client.TTL(time.Hour)))
		if strings.HasPrefix(key, "order") {
			want[key] = fmt.Sprint(i)
		}
	}
	seen := map[string]string{}
	for it, err := range db.All(ctx, "order") {
		must(t, err)
		if it.CAS == 0 || it.Expiry.IsZero() || len(it.Value) != int(it.Flags)%50*100 {
			t.Errorf("%+v", it)
		}
		seen[it.Key] = fmt.Sprint(it.Flags)
		must(t, db.Delete(ctx, it.Key))
	}
	if !maps.Equal(seen, want) {
		t.Errorf("saw %d items, want %d", len(seen), len(want))
	}
	for range db.All(ctx, "") {
		break // and nothing stays behind
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := []error{}
	for _, err := range db.All(ctx, "user") {
		if err != nil {
			errs = append(errs, err)
		}
		cancel()
	}
	if len(errs) != 1 {
		t.Errorf("%d errors after the context has ended, want 1", len(errs))
	}
	wantError(t, errs[0], "All", "user", context.Canceled)
}

func checkEndedContext(t *testing.T, db database) {
	must(t, db.Set(t.Context(), "a", []byte("7")))
	must(t, db.Set(t.Context(), "b", []byte("8")))
	before, err := db.Get(t.Context(), "a")
	must(t, err)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	late, cancel := context.WithDeadline(t.Context(), time.Unix(1, 0))
	defer cancel()
	for _, op := range append(dbtest.OperationsOn("a"), dbtest.All("a")) {
		err := op.Call(canceled, db)
		wantError(t, err, op.Name, op.Key, context.Canceled)
		if errors.Is(err, client.ErrUnknownOutcome) {
			t.Errorf("%v, though nothing can have happened", err)
		}
		wantError(t, op.Call(late, db), op.Name, op.Key, context.DeadlineExceeded)
	}
	if after, err := db.Get(t.Context(), "a"); err != nil || after.CAS != before.CAS || after.ID != before.ID {
		t.Errorf("it was %+v and is %+v, %v", before, after, err)
	}
}

func checkClosed(t *testing.T, db database) {
	must(t, db.Set(t.Context(), "a", nil))
	must(t, db.Close())
	must(t, db.Close())
	for _, op := range dbtest.OperationsOn("a") {
		wantError(t, op.Call(t.Context(), db), op.Name, op.Key, client.ErrClosed)
	}
	wantError(t, db.Update(t.Context(), nil, func(*client.Tx) error { return nil }), "Update", "", client.ErrClosed)
	for _, err := range db.All(t.Context(), "") {
		wantError(t, err, "All", "", client.ErrClosed)
	}
}
