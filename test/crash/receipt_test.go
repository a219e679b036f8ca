//go:build integration

package crash_test

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb/api"
	"weensydb/internal/testutil/clitest"
)

// stubs are the RPC clients of one server process.
type stubs struct {
	api.KVServiceClient
	api.LockServiceClient
	api.MailboxServiceClient
	api.TransactionServiceClient
}

func stubsOf(c *child) stubs {
	web, url := &http.Client{Timeout: longWait, Transport: &http.Transport{DisableKeepAlives: true}}, "http://"+c.HTTP
	return stubs{api.NewKVServiceClient(web, url), api.NewLockServiceClient(web, url), api.NewMailboxServiceClient(web, url), api.NewTransactionServiceClient(web, url)}
}

// callAll makes the same calls with the same request IDs each time. If any of them were executed
// again, it would fail or return something else.
func (s stubs) callAll(t *testing.T) (replies []proto.Message) {
	ctx, counter := t.Context(), []byte("counter")
	keep := func(reply proto.Message, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("call %d: %v", len(replies)+1, err)
		}
		replies = append(replies, reply)
	}
	keep(s.Increment(ctx, &api.IncrementRequest{Key: counter, Delta: 1, Initial: new(uint64(1)), RequestId: "increment"}))
	keep(s.Send(ctx, &api.SendRequest{Mailbox: "box", Body: bytes.Repeat([]byte("0123456789"), 10_000), RequestId: "send 1"}))
	keep(s.Send(ctx, &api.SendRequest{Mailbox: "box", Body: []byte("second"), RequestId: "send 2"}))
	keep(s.Receive(ctx, &api.ReceiveRequest{Mailbox: "box", RequestId: "receive"}))
	keep(s.Execute(ctx, &api.ExecuteRequest{RequestId: "transaction", Operations: []*api.Operation{
		{Kind: &api.Operation_Get{Get: &api.GetRequest{Key: counter}}},
		{Kind: &api.Operation_Increment{Increment: &api.IncrementRequest{Key: counter, Delta: 10}}},
		{Kind: &api.Operation_Put{Put: &api.PutRequest{Key: []byte("key"), Value: []byte("value")}}},
	}}))
	grant, err := s.Lock(ctx, &api.LockRequest{Names: []string{"lock"}, Ttl: durationpb.New(time.Hour), RequestId: "lock"})
	keep(&api.LockResponse{Fence: grant.GetFence()}, err) // the lease runs on
	if left := grant.Ttl.AsDuration(); left <= 0 || left > time.Hour {
		t.Errorf("the lease has %v left", left)
	}

	// Nothing else has happened.
	keep(s.Get(ctx, &api.GetRequest{Key: counter}))
	list, err := s.ListMailboxes(ctx, &api.ListMailboxesRequest{})
	keep(list, err)
	for _, box := range list.Mailboxes {
		box.Age = nil // It grows meanwhile.
	}

	_, err = s.Increment(ctx, &api.IncrementRequest{Key: counter, Delta: 2, RequestId: "increment"})
	if api.FailureOf(err).GetReason() != api.Reason_REASON_REQUEST_ID_REUSED {
		t.Errorf("a request ID with other arguments: %v", err)
	}
	return replies
}

func TestRetriesAfterRestarts(t *testing.T) {
	t.Parallel()
	o := orders{Dir: newDir(t), HTTP: true}
	var first []proto.Message
	for _, round := range []struct {
		name           string
		snapshot, kill bool // at its end
	}{
		{"the first attempt", false, true},
		{"after SIGKILL", true, true},
		{"after a snapshot and SIGKILL", false, false},
		{"after a clean restart", false, true},
	} {
		c, err := start(o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Kill)
		replies := stubsOf(c).callAll(t)
		if first == nil {
			first = replies
		}
		for i, reply := range replies {
			if !proto.Equal(reply, first[i]) {
				t.Errorf("%s: %T is {%.200v}, and was {%.200v}", round.name, reply, reply, first[i])
			}
		}
		if round.snapshot {
			if reply := clitest.Ask(t, c.Memcache, "snapshot"); !strings.HasPrefix(reply, "SNAPSHOT ") {
				t.Fatalf("snapshot: %q", reply)
			}
		}
		if round.kill {
			c.Kill()
		} else if err := c.stop(); err != nil {
			t.Fatal(err)
		}
	}
}
