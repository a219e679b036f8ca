package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/testutil"
)

// A retry repeats a call on a server, and returns how it differs from the first, or "".
type retry func(s *stubs) string

// everyMutation makes each kind of mutating call, with id(kind) as its request ID.
func everyMutation(t *testing.T, s *stubs, id func(kind string) string) map[string]retry {
	ctx, retries := t.Context(), map[string]retry{}
	first := func(kind string, call func(s *stubs, id string) (proto.Message, error)) proto.Message {
		want, wantErr := call(s, id(kind))
		retries[kind] = func(s *stubs) string {
			if got, err := call(s, id(kind)); fmt.Sprint(err) != fmt.Sprint(wantErr) || !proto.Equal(got, want) {
				return fmt.Sprintf("%.200v, %v; the first result was %.200v, %v", got, err, want, wantErr)
			}
			return ""
		}
		return want
	}
	key, large := []byte("k"), bytes.Repeat([]byte("0123456789"), 5000) // its receipt has several parts
	first("failed", func(s *stubs, id string) (proto.Message, error) {
		return s.kv.Increment(ctx, &api.IncrementRequest{Key: key, Delta: 1, RequestId: id})
	})
	first("put", func(s *stubs, id string) (proto.Message, error) {
		return s.kv.Put(ctx, &api.PutRequest{Key: key, Value: []byte("1"), Expiry: &api.PutRequest_Ttl{Ttl: hour}, RequestId: id})
	})
	first("increment", func(s *stubs, id string) (proto.Message, error) {
		return s.kv.Increment(ctx, &api.IncrementRequest{Key: key, Delta: 1, RequestId: id})
	})
	first("transaction", func(s *stubs, id string) (proto.Message, error) {
		return s.tx.Execute(ctx, &api.ExecuteRequest{RequestId: id, Operations: operations(get("k"), get("x"), put("x", string(large)), get("x"), put("k", "5"))})
	})
	first("touch", func(s *stubs, id string) (proto.Message, error) {
		return s.kv.Touch(ctx, &api.TouchRequest{Key: []byte("x"), Ttl: hour, RequestId: id})
	})
	first("delete", func(s *stubs, id string) (proto.Message, error) {
		return s.kv.Delete(ctx, &api.DeleteRequest{Key: []byte("x"), RequestId: id})
	})
	fence := first("lock", func(s *stubs, id string) (proto.Message, error) {
		reply, err := s.locks.Lock(ctx, &api.LockRequest{Names: []string{"l"}, Ttl: hour, RequestId: id})
		return &api.LockResponse{Fence: reply.GetFence()}, err
	}).(*api.LockResponse).Fence
	first("renew", func(s *stubs, id string) (proto.Message, error) {
		return nil, errOf(s.locks.Renew(ctx, &api.RenewRequest{Name: "l", Fence: fence, Ttl: hour, RequestId: id}))
	})
	first("unlock", func(s *stubs, id string) (proto.Message, error) {
		return s.locks.Unlock(ctx, &api.UnlockRequest{Name: "l", Fence: fence, RequestId: id})
	})
	for _, kind := range []string{"send", "send again"} {
		first(kind, func(s *stubs, id string) (proto.Message, error) {
			return s.mail.Send(ctx, &api.SendRequest{Mailbox: "m", Body: large, RequestId: id})
		})
	}
	first("receive", func(s *stubs, id string) (proto.Message, error) {
		return s.mail.Receive(ctx, &api.ReceiveRequest{Mailbox: "m", RequestId: id})
	})
	taken := first("take", func(s *stubs, id string) (proto.Message, error) {
		reply, err := s.mail.Take(ctx, &api.TakeRequest{Mailbox: "m", Ttl: hour, RequestId: id})
		if err == nil {
			reply.Ttl, reply.Waited, reply.Age = nil, nil, nil // they change with time
		}
		return reply, err
	}).(*api.TakeResponse)
	if !bytes.Equal(taken.GetBody(), large) {
		t.Fatal("the calls have failed")
	}
	// The retry of a Take succeeds only while its lease lasts, so another message is acknowledged.
	must(s.mail.Send(ctx, &api.SendRequest{Mailbox: "m"}))
	taken = must(s.mail.Take(ctx, &api.TakeRequest{Mailbox: "m", Ttl: hour}))
	first("ack", func(s *stubs, id string) (proto.Message, error) {
		return s.mail.Ack(ctx, &api.AckRequest{Mailbox: "m", Number: taken.Number, Token: taken.Token, RequestId: id})
	})
	return retries
}

func ownName(kind string) string { return kind }

func TestRetriesReturnTheFirstResult(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := newRig(t, weensydb.Config{Dir: dir})
	retries := everyMutation(t, r.stubs, ownName)
	check := func(when string, r *rig) {
		before := must(r.db.Position(t.Context()))
		for kind, retry := range retries {
			if difference := retry(r.stubs); difference != "" {
				t.Errorf("%s, %s: %s", when, kind, difference)
			}
		}
		if after := must(r.db.Position(t.Context())); after != before {
			t.Errorf("%s: the retries have logged records", when)
		}
	}
	check("at once", r)
	r.db.Close()
	r = newRig(t, weensydb.Config{Dir: dir})
	check("after a restart", r)
	if err := r.db.Snapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	r.db.Close()
	check("from a snapshot", newRig(t, weensydb.Config{Dir: dir}))
}

func TestCatchesRetriesWithoutIDs(t *testing.T) {
	t.Parallel()
	for kind := range everyMutation(t, newRig(t, weensydb.Config{}).stubs, ownName) {
		if testutil.Quick() && kind != "increment" {
			continue
		}
		r := newRig(t, weensydb.Config{})
		if everyMutation(t, r.stubs, func(string) string { return "" })[kind](r.stubs) == "" {
			t.Errorf("%s: a second execution was not noticed", kind)
		}
		r.db.Close()
	}
}

func TestRequestIDIsKeptForAMinute(t *testing.T) {
	t.Parallel()
	r, ctx := newStoppedRig(t), t.Context()
	m := &api.IncrementRequest{Key: []byte("n"), Delta: 1, Initial: new(uint64(1)), RequestId: "id"}
	// skip advances the clock. Any request about locks makes the server look at it.
	skip := func(d time.Duration) {
		r.skipped.Add(int64(d))
		must(r.locks.ListLocks(ctx, &api.ListLocksRequest{}))
	}
	r.skipped.Add(int64(time.Hour)) // the server has been idle, which must not count
	must(r.kv.Increment(ctx, m))
	other := &api.IncrementRequest{Key: m.Key, Delta: 2, RequestId: "id"}
	refused(t, api.Reason_REASON_REQUEST_ID_REUSED, errOf(r.kv.Increment(ctx, other)))
	refused(t, api.Reason_REASON_REQUEST_ID_REUSED, errOf(r.mail.Send(ctx, &api.SendRequest{Mailbox: "m", RequestId: "id"})))
	skip(55 * time.Second)
	if got := must(r.kv.Increment(ctx, m)).Value; got != 1 {
		t.Errorf("after 55 seconds, a retry made %d", got)
	}
	skip(10 * time.Second)
	if got := must(r.kv.Increment(ctx, m)).Value; got != 2 {
		t.Errorf("after 65 seconds, a retry made %d", got)
	}
}

func TestRetryOfAWaitingCall(t *testing.T) {
	t.Parallel()
	r, ctx := newStoppedRig(t), t.Context()
	receive := func(mailbox, id string, wait *durationpb.Duration) func() (*api.ReceiveResponse, error) {
		return later(func() (*api.ReceiveResponse, error) {
			return r.mail.Receive(ctx, &api.ReceiveRequest{Mailbox: mailbox, Wait: wait, RequestId: id})
		})
	}
	first := receive("m", "id", hour)
	r.awaitWaiters(t, 1)
	behind, elsewhere := receive("m", "", hour), receive("n", "id", hour)
	r.awaitWaiters(t, 3)
	second := receive("m", "id", minute)
	refused(t, api.Reason_REASON_BUSY, errOf(first()))
	for _, m := range [][2]string{{"m", "one"}, {"m", "two"}, {"n", "three"}} {
		must(r.mail.Send(ctx, &api.SendRequest{Mailbox: m[0], Body: []byte(m[1])}))
	}
	refused(t, api.Reason_REASON_REQUEST_ID_REUSED, errOf(elsewhere()))
	got := fmt.Sprintf("%s %s %s %s", must(second()).Body, must(receive("m", "id", nil)()).Body, must(behind()).Body, must(receive("n", "", nil)()).Body)
	if got != "one one two three" {
		t.Errorf("received %s", got)
	}

	m := &api.LockRequest{Names: []string{"l"}, Ttl: minute, RequestId: "lock"}
	granted := must(r.locks.Lock(ctx, m))
	r.skipped.Add(int64(20 * time.Second))
	if again := must(r.locks.Lock(ctx, m)); again.Fence != granted.Fence || again.Ttl.AsDuration() > 40*time.Second {
		t.Errorf("20 seconds after %v, a retry got %v", granted, again)
	}
	must(r.locks.Unlock(ctx, &api.UnlockRequest{Name: "l", Fence: granted.Fence}))
	if again := must(r.locks.Lock(ctx, m)); again.Fence != granted.Fence || again.Ttl.AsDuration() != 0 {
		t.Errorf("after the end of %v, a retry got %v", granted, again)
	}
}

func TestWaitsEndWithTheirCalls(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	m := &api.LockRequest{Names: []string{"l"}, Ttl: hour}
	held := must(r.locks.Lock(ctx, m))
	refused(t, api.Reason_REASON_BUSY, errOf(r.locks.Lock(ctx, m)))
	r.wantJSON(t, "LockService/Lock", `{"names":["l"],"ttl":"1s","wait":"0.01s"}`, 409, "REASON_BUSY")
	r.wantDeadline(t, "LockService/Lock", `{"names":["l"],"ttl":"1s","wait":"3600s"}`)
	r.awaitWaiters(t, 0)

	m.Wait = hour
	canceled, cancel := context.WithCancel(ctx)
	gone := later(func() (*api.LockResponse, error) { return r.locks.Lock(canceled, m) })
	r.awaitWaiters(t, 1)
	next := later(func() (*api.LockResponse, error) { return r.locks.Lock(ctx, m) })
	r.awaitWaiters(t, 2)
	cancel()
	if _, err := gone(); err == nil || api.NotExecuted(err) {
		t.Errorf("a client cannot know that a canceled call was not executed: %v", err)
	}
	r.awaitWaiters(t, 1)
	must(r.locks.Unlock(ctx, &api.UnlockRequest{Name: "l", Fence: held.Fence}))
	if granted := must(next()); granted.Fence <= held.Fence {
		t.Errorf("fence %d follows %d", granted.Fence, held.Fence)
	}
	refused(t, api.Reason_REASON_LEASE_LOST, errOf(r.locks.Renew(ctx, &api.RenewRequest{Name: "l", Fence: held.Fence, Ttl: hour})))

	stopped := later(func() (*api.LockResponse, error) { return r.locks.Lock(ctx, m) })
	r.awaitWaiters(t, 1)
	if err := r.db.Close(); err != nil {
		t.Error(err)
	}
	refused(t, api.Reason_REASON_UNAVAILABLE, errOf(stopped()))
}

func TestListsOfLocksAndMailboxes(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	must(r.locks.Lock(ctx, &api.LockRequest{Names: []string{"a3", "b", "a1", "a2"}, Ttl: hour}))
	must(r.db.Mutex("a\xff").Lock(ctx))
	var names []string
	for m := (&api.ListLocksRequest{Prefix: "a", PageSize: 3}); len(names) == 0 || m.PageToken != ""; {
		page := must(r.locks.ListLocks(ctx, m))
		for _, l := range page.Locks {
			names = append(names, l.Name)
		}
		names, m.PageToken = append(names, "|"), page.NextPageToken
	}
	if got := fmt.Sprint(names); got != "[a1 a2 a3 | a\uFFFD |]" {
		t.Errorf("listed %s", got)
	}
	for range 3 {
		must(r.mail.Send(ctx, &api.SendRequest{Mailbox: "m", Body: []byte("12345")}))
	}
	must(r.mail.Take(ctx, &api.TakeRequest{Mailbox: "m", Ttl: hour}))
	listed := must(r.mail.ListMailboxes(ctx, &api.ListMailboxesRequest{}))
	listed.Mailboxes[0].Age = nil                                          // it changes with time
	listed.Mailboxes[0].MemoryBytes, listed.Mailboxes[0].LastNumber = 0, 0 // see checkJobs and checkRemoval
	same(t, listed, &api.ListMailboxesResponse{Mailboxes: []*api.Mailbox{{Name: "m", Messages: 3, Leased: 1, Bytes: 15}}})
}
