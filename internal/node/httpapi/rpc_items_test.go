package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"weensydb"
	"weensydb/api"
)

func TestItems(t *testing.T) {
	t.Parallel()
	for _, cache := range []bool{false, true} {
		now := time.UnixMilli(1_800_000_000_000)
		r, ctx, key := newRig(t, weensydb.Config{Cache: cache, Now: func() time.Time { return now }}), t.Context(), "any \x00\xff\r\n bytes"
		refused(t, api.Reason_REASON_NOT_FOUND, errOf(r.kv.Get(ctx, get(key))))

		m := put(key, "10")
		m.Flags, m.Expiry, m.Condition = 7, &api.PutRequest_Ttl{Ttl: minute}, &api.PutRequest_IfExists{IfExists: true}
		refused(t, api.Reason_REASON_NOT_FOUND, errOf(r.kv.Put(ctx, m)))
		m.Condition = &api.PutRequest_IfExists{}
		cas := must(r.kv.Put(ctx, m)).Cas
		refused(t, api.Reason_REASON_EXISTS, errOf(r.kv.Put(ctx, m)))
		want := &api.Item{Key: m.Key, Value: m.Value, Flags: 7, Cas: cas, ExpireTime: timestamppb.New(now.Add(time.Minute)), Size: 2}
		same(t, must(r.kv.Get(ctx, get(key))).Item, want)

		m.Condition = &api.PutRequest_IfCas{IfCas: cas + 1}
		refused(t, api.Reason_REASON_CAS_MISMATCH, errOf(r.kv.Put(ctx, m)))
		m.Condition, m.Expiry = &api.PutRequest_IfCas{IfCas: cas}, &api.PutRequest_ExpireTime{ExpireTime: timestamppb.New(now.Add(time.Hour))}
		want.Cas, want.ExpireTime = must(r.kv.Put(ctx, m)).Cas, m.GetExpireTime()
		same(t, must(r.kv.Get(ctx, get(key))).Item, want)
		must(r.kv.Touch(ctx, &api.TouchRequest{Key: m.Key}))
		want.ExpireTime = nil
		same(t, must(r.kv.Get(ctx, get(key))).Item, want)

		for _, step := range [][2]int64{{5, 15}, {-3, 12}, {math.MinInt64, 0}} {
			if got := must(r.kv.Increment(ctx, &api.IncrementRequest{Key: m.Key, Delta: step[0]})).Value; got != uint64(step[1]) {
				t.Errorf("adding %d gives %d, want %d", step[0], got, step[1])
			}
		}
		refused(t, api.Reason_REASON_CAS_MISMATCH, errOf(r.kv.Delete(ctx, &api.DeleteRequest{Key: m.Key, IfCas: &cas})))
		must(r.kv.Delete(ctx, &api.DeleteRequest{Key: m.Key}))
		refused(t, api.Reason_REASON_NOT_FOUND, errOf(r.kv.Increment(ctx, &api.IncrementRequest{Key: m.Key, Delta: 1})))
		if got := must(r.kv.Increment(ctx, &api.IncrementRequest{Key: m.Key, Delta: 1, Initial: new(uint64(40))})).Value; got != 40 {
			t.Errorf("a new counter is %d", got)
		}

		large := bytes.Repeat([]byte("x"), 1<<20-1)
		must(r.kv.Put(ctx, put("k", string(large))))
		if item := must(r.db.Get(ctx, "k")); !bytes.Equal(item.Value, large) || !bytes.Equal(must(r.kv.Get(ctx, get("k"))).Item.Value, large) {
			t.Error("the largest item has changed")
		}
		refused(t, api.Reason_REASON_NOT_A_NUMBER, errOf(r.kv.Increment(ctx, &api.IncrementRequest{Key: []byte("k")})))
		refused(t, api.Reason_REASON_TOO_LARGE, errOf(r.kv.Put(ctx, put("kk", string(large)))))
	}
}

func TestInvalidCalls(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	for _, err := range []error{
		errOf(r.kv.Get(ctx, get(""))),
		errOf(r.kv.Get(ctx, get(strings.Repeat("k", 251)))),
		errOf(r.kv.Put(ctx, &api.PutRequest{Key: []byte("k"), RequestId: strings.Repeat("i", 251)})),
		errOf(r.kv.Put(ctx, &api.PutRequest{Key: []byte("k"), Expiry: &api.PutRequest_ExpireTime{ExpireTime: &timestamppb.Timestamp{Seconds: math.MaxInt64}}})),
		errOf(r.kv.Touch(ctx, &api.TouchRequest{Key: []byte("k"), Ttl: durationpb.New(-1)})),
		errOf(r.kv.Touch(ctx, &api.TouchRequest{Key: []byte("k"), Ttl: &durationpb.Duration{Seconds: 1 << 36}})),
		errOf(r.kv.List(ctx, &api.ListRequest{PageToken: "AAA!"})),
		errOf(r.kv.List(ctx, &api.ListRequest{Prefix: make([]byte, 251)})),
		errOf(r.execute(ctx)),
		errOf(r.execute(ctx, &api.Item{})),
		errOf(r.execute(ctx, &api.PutRequest{Key: []byte("k"), RequestId: "inner"})),
		errOf(r.tx.Commit(ctx, &api.CommitRequest{})),
		errOf(r.locks.Lock(ctx, &api.LockRequest{Ttl: minute})),
		errOf(r.locks.Lock(ctx, &api.LockRequest{Names: []string{"a"}})),
		errOf(r.locks.Lock(ctx, &api.LockRequest{Names: []string{"a b"}, Ttl: minute})),
		errOf(r.locks.Lock(ctx, &api.LockRequest{Names: []string{"a", "a"}, Ttl: minute})),
		errOf(r.mail.Send(ctx, &api.SendRequest{Mailbox: "a\r\n"})),
		errOf(r.mail.Take(ctx, &api.TakeRequest{Mailbox: "a"})),
	} {
		refused(t, api.Reason_REASON_INVALID, err)
	}
	many := &api.ExecuteRequest{}
	for range 1025 {
		many.Operations = append(many.Operations, operations(get("k"))...)
	}
	refused(t, api.Reason_REASON_TOO_LARGE, errOf(r.tx.Execute(ctx, many)))
	many.Operations = make([]*api.Operation, 20_000)
	if _, err := r.tx.Execute(ctx, many); !api.NotExecuted(err) || !strings.Contains(err.Error(), "at most 16384 fields") {
		t.Errorf("a long list was decoded: %v", err)
	}
	if position := must(r.db.Position(ctx)); position != 0 {
		t.Errorf("invalid calls have logged %d records", position)
	}
}

func TestJSON(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{})
	r.wantJSON(t, "KVService/Get", `{"key":"aGk="}`, 404, "REASON_NOT_FOUND")
	r.wantJSON(t, "KVService/Put", `{"key":"aGk=","value":"dGhlcmU=","ttl":"60s"}`, 200, `"cas"`, header("Content-Type", "application/json; charset=utf-8"))
	r.wantJSON(t, "KVService/Get", `{"key":"aGk="}`, 200, `"dGhlcmU="`)
	r.wantJSON(t, "KVService/Put", `{"key":"aGk=","ifcas":"9"}`, 400, "unknown field")
	r.wantJSON(t, "KVService/Get", `{"key":"not base64"}`, 400, "keys and values are base64")
	r.wantJSON(t, "TransactionService/Execute", `{"operations":[`+strings.Repeat("{},", 20_000)+`{}]}`, 400, "at most 16384 fields")
	r.wantJSON(t, "LockService/ListLocks", `{"prefix":"\"`+strings.Repeat(",", 20_000)+`"}`, 400, "a prefix may have")
	r.wantJSON(t, "KVService/Get", `{"key":"aGk="}`, 415, "Content-Type: application/json", header("Content-Type", "application/x-www-form-urlencoded"))
	r.wantJSON(t, "KVService/Get", `{"key":"aGk="}`, 501, "compression", header("Content-Encoding", "gzip"))
	r.wantJSON(t, "LockService/Lock", `{"name":"a"}`, 400, "LockRequest has the fields [names ttl wait holder requestId]")
	r.wantJSON(t, "KVService/Set", `{}`, 404, "this service has Get, Put,")
	r.wantJSON(t, "KVService/", `{}`, 404, "this service has Get, Put,")
	r.wantJSON(t, "KVService/Get/x", `{}`, 404, "")
	r.wantJSON(t, "WatchService/Watch", `{}`, 415, "streams its replies")
}

func TestCacheRefusesWhatNeedsALog(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{Cache: true}), t.Context()
	stream := must(r.watch.Watch(ctx, &api.WatchRequest{}))
	stream.Receive()
	for _, err := range []error{
		stream.Err(),
		errOf(r.kv.Put(ctx, &api.PutRequest{Key: []byte("k"), RequestId: "id"})),
		errOf(r.locks.Lock(ctx, &api.LockRequest{Names: []string{"a"}, Ttl: minute})),
		errOf(r.locks.ListLocks(ctx, &api.ListLocksRequest{})),
		errOf(r.mail.Send(ctx, &api.SendRequest{Mailbox: "a"})),
		errOf(r.tx.Prepare(ctx, &api.PrepareRequest{Name: "t", Operations: operations(put("k", "v"))})),
		errOf(r.tx.ListPrepared(ctx, &api.ListPreparedRequest{})),
		errOf(r.execute(ctx, &api.Fence{Name: "a", Fence: 1})),
	} {
		refused(t, api.Reason_REASON_NO_LOG, err)
	}
	must(r.execute(ctx, put("k", "v")))
	if items := must(r.kv.List(ctx, &api.ListRequest{})).Items; len(items) != 1 {
		t.Errorf("listed %v", items)
	}
}

func TestTransactions(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	a := must(r.kv.Put(ctx, put("a", "1"))).Cas
	fence := must(r.locks.Lock(ctx, &api.LockRequest{Names: []string{"l"}, Ttl: hour})).Fence
	done := must(r.execute(ctx, &api.Check{Key: []byte("b")}, &api.Check{Key: []byte("a"), Cas: a}, &api.Fence{Name: "l", Fence: fence},
		get("b"), put("b", "7"), &api.Exchange{Key: []byte("a"), OtherKey: []byte("b")}, &api.IncrementRequest{Key: []byte("a"), Delta: 1}, get("b")))
	if res := done.Results; len(res) != 8 || res[3].GetGet().Item != nil || res[4].GetPut().Cas != done.Position ||
		res[6].GetIncrement().Value != 8 || string(res[7].GetGet().Item.Value) != "1" {
		t.Errorf("got %v", done)
	}
	for reason, last := range map[api.Reason]*api.Operation{
		api.Reason_REASON_EXISTS:       operations(&api.Check{Key: []byte("b")})[0],
		api.Reason_REASON_CAS_MISMATCH: operations(&api.Check{Key: []byte("a"), Cas: a})[0],
		api.Reason_REASON_NOT_FOUND:    operations(&api.Check{Key: []byte("z"), Cas: a})[0],
		api.Reason_REASON_LEASE_LOST:   operations(&api.Fence{Name: "l", Fence: fence - 1})[0],
	} {
		_, err := r.tx.Execute(ctx, &api.ExecuteRequest{Operations: append(operations(&api.Check{Key: []byte("c")}, put("c", "")), last)})
		if refused(t, reason, err); api.FailureOf(err).GetOperation() != 3 {
			t.Errorf("%v does not name operation 3", err)
		}
	}
	refused(t, api.Reason_REASON_NOT_FOUND, errOf(r.kv.Get(ctx, get("c"))))

	prepare := &api.PrepareRequest{Name: "t", Operations: operations(put("a", "prepared"))}
	if first, second := must(r.tx.Prepare(ctx, prepare)), must(r.tx.Prepare(ctx, prepare)); first.Repeated || !second.Repeated {
		t.Errorf("prepared as %v and %v", first, second)
	}
	refused(t, api.Reason_REASON_DECIDED, errOf(r.tx.Prepare(ctx, &api.PrepareRequest{Name: "t", Operations: operations(put("b", ""))})))
	if all := must(r.tx.ListPrepared(ctx, &api.ListPreparedRequest{})).Transactions; len(all) != 1 || string(all[0].Keys[0]) != "a" {
		t.Errorf("listed %v", all)
	}
	r.wantDeadline(t, "KVService/Put", `{"key":"YQ=="}`)
	r.wantDeadline(t, "KVService/List", `{"prefix":"YQ=="}`)
	if items := must(r.kv.List(ctx, &api.ListRequest{KeysOnly: true})).Items; len(items) != 2 {
		t.Errorf("the keys are %v", items)
	}
	read := later(func() (*api.GetResponse, error) { return r.kv.Get(ctx, get("a")) })
	same(t, must(r.tx.Commit(ctx, &api.CommitRequest{Name: "t"})), must(r.tx.Commit(ctx, &api.CommitRequest{Name: "t"})))
	if got := must(read()).Item.Value; string(got) != "prepared" {
		t.Errorf("read %q from a held key", got)
	}
	refused(t, api.Reason_REASON_DECIDED, errOf(r.tx.Abort(ctx, &api.AbortRequest{Name: "t"})))
	refused(t, api.Reason_REASON_NOT_FOUND, errOf(r.tx.Commit(ctx, &api.CommitRequest{Name: "u"})))
}

// listAll follows the page tokens. between is called after each page.
func (s *stubs) listAll(t *testing.T, m *api.ListRequest, between func()) (items map[string]string, position uint64) {
	items = map[string]string{}
	for progress := 0.0; ; between() {
		page := must(s.kv.List(t.Context(), m))
		if len(page.Items) > int(m.PageSize) || page.Progress < progress || position != 0 && page.Position != position {
			t.Fatalf("a page has %d items, progress %v and position %d", len(page.Items), page.Progress, page.Position)
		}
		for _, item := range page.Items {
			if _, twice := items[string(item.Key)]; twice {
				t.Fatalf("%q was listed twice", item.Key)
			}
			items[string(item.Key)] = string(item.Value)
		}
		if m.PageToken, position, progress = page.NextPageToken, page.Position, page.Progress; m.PageToken == "" {
			return items, position
		}
	}
}

func TestListThenWatch(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r, ctx := newRig(t, weensydb.Config{Dir: dir}), t.Context()
	want, fill := map[string]string{}, &api.ExecuteRequest{}
	for i := range 300 {
		want[fmt.Sprint("a/", i)] = "old"
		fill.Operations = append(fill.Operations, operations(put(fmt.Sprint("a/", i), "old"), put(fmt.Sprint("b/", i), ""))...)
	}
	must(r.tx.Execute(ctx, fill))
	n, last := 0, uint64(0)
	copied, position := r.listAll(t, &api.ListRequest{Prefix: []byte("a/"), PageSize: 7}, func() {
		changed, deleted := fmt.Sprint("a/", n), fmt.Sprint("a/", 299-n)
		last = must(r.execute(ctx, put(changed, "new"), &api.DeleteRequest{Key: []byte(deleted)}, put("b/0", ""))).Position
		want[changed], n = "new", n+1
		delete(want, deleted)
	})
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream := must(r.watch.Watch(ctx, &api.WatchRequest{Prefix: []byte("a/"), After: &position}))
	events := 0
	for position < last && stream.Receive() {
		if position = stream.Msg().Position; len(stream.Msg().Changes) == 2 {
			events++
		}
		for _, c := range stream.Msg().Changes {
			if copied[string(c.Item.Key)] = string(c.Item.Value); c.Kind == api.Change_KIND_DELETE {
				delete(copied, string(c.Item.Key))
			}
		}
	}
	if !maps.Equal(copied, want) || events != n {
		t.Errorf("the copy has %d items after %d events, want %d after %d: %v", len(copied), events, len(want), n, stream.Err())
	}

	ahead := must(r.watch.Watch(ctx, &api.WatchRequest{After: new(last + 100)}))
	for ahead.Receive() {
	}
	refused(t, api.Reason_REASON_COMPACTED, ahead.Err())
	token := must(r.kv.List(ctx, &api.ListRequest{PageSize: 1})).NextPageToken
	r.db.Close()
	for stream.Receive() {
	}
	refused(t, api.Reason_REASON_UNAVAILABLE, stream.Err())
	refused(t, api.Reason_REASON_UNAVAILABLE, errOf(r.kv.Put(ctx, put("k", ""))))
	next := &api.ListRequest{PageSize: 1, PageToken: token}
	if page := must(newRig(t, weensydb.Config{Dir: dir}).kv.List(ctx, next)); string(page.Items[0].Key) != "a/1" {
		t.Errorf("after a restart, the listing continues with %v", page)
	}
	refused(t, api.Reason_REASON_COMPACTED, errOf(newRig(t, weensydb.Config{Dir: t.TempDir()}).kv.List(ctx, next)))
}

func TestListRange(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{Cache: true}), t.Context()
	for _, key := range []string{"a", "k1", "k2", "k3", "k4", "k5", "z"} {
		must(r.kv.Put(ctx, put(key, "")))
	}
	for want, request := range map[string]*api.ListRequest{
		"k1 k2, k3 k4, k5": {Prefix: []byte("k"), After: []byte("0"), Before: []byte("zz")},
		"k4 k3, k2":        {After: []byte("k1"), Before: []byte("k5"), Reverse: true},
		"":                 {Prefix: []byte("k"), After: []byte("l")},
	} {
		var pages []string
		for request.PageSize = 2; pages == nil || request.PageToken != ""; {
			page := must(r.kv.List(ctx, request))
			var keys []string
			for _, it := range page.Items {
				keys = append(keys, string(it.Key))
			}
			pages, request.PageToken = append(pages, strings.Join(keys, " ")), page.NextPageToken
		}
		if got := strings.Join(pages, ", "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	refused(t, api.Reason_REASON_INVALID, errOf(r.kv.List(ctx, &api.ListRequest{After: make([]byte, 251)})))

	// A token cannot lead out of the prefix, which is what is authorized.
	token := must(r.kv.List(ctx, &api.ListRequest{PageSize: 1})).NextPageToken
	if page := must(r.kv.List(ctx, &api.ListRequest{Prefix: []byte("z"), PageToken: token})); len(page.Items) != 1 {
		t.Errorf("got %v", page)
	}
}

func TestPagesAreBounded(t *testing.T) {
	t.Parallel()
	r, pages := newRig(t, weensydb.Config{Cache: true}), 1
	for i := range 5 {
		must(r.kv.Put(t.Context(), put(fmt.Sprint(i), strings.Repeat("v", 400<<10))))
	}
	if items, _ := r.listAll(t, &api.ListRequest{PageSize: 100}, func() { pages++ }); len(items) != 5 || pages != 3 {
		t.Errorf("%d items on %d pages", len(items), pages)
	}
	if item := must(r.kv.List(t.Context(), &api.ListRequest{KeysOnly: true})).Items[4]; item.Value != nil || item.Size != 400<<10 {
		t.Errorf("%d bytes of a value of %d", len(item.Value), item.Size)
	}
}
