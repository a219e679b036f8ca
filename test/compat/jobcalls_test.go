//go:build integration && unix

package compat

import (
	"net/http"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb/api"
	"weensydb/internal/testutil"
)

func errorOf[T any](_ T, err error) error { return err }

// TestJobCallsUnderAnOldLeader makes the RPC calls of 0.6.0 to a leader of 0.5.0, and to its new follower.
// It uses the binary encoding, in which a server ignores unknown fields.
func TestJobCallsUnderAnOldLeader(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	released := testutil.BuildRelease(t, version7)
	client := testutil.BuildWithRelease(t, version7, "testdata/released_client.go")
	m := foundMixedCluster(t, released, client, 7, []int{0, 0, 0})
	ctx, web, hour := t.Context(), &http.Client{Timeout: timeout}, durationpb.New(time.Hour)
	leader, follower := "http://"+m.nodes[0].http, "http://"+m.nodes[1].http

	mail, locks := api.NewMailboxServiceClient(web, follower), api.NewLockServiceClient(web, follower)
	must(t, errorOf(mail.Send(ctx, &api.SendRequest{Mailbox: "rpc"})))
	job, err := mail.Take(ctx, &api.TakeRequest{Mailbox: "rpc", Ttl: hour, Wait: hour, RequestId: "take"})
	must(t, err)
	if job.Deliveries != 0 || job.Age != nil || job.Ttl.AsDuration() < time.Minute {
		t.Errorf("Take returned %v", job)
	}
	grant, err := locks.Lock(ctx, &api.LockRequest{Names: []string{"rpc"}, Ttl: hour, Holder: "host"})
	must(t, err)

	execute := func(url string, operations ...*api.Operation) error {
		return errorOf(api.NewTransactionServiceClient(web, url).Execute(ctx, &api.ExecuteRequest{Operations: operations}))
	}
	fence := &api.Operation{Kind: &api.Operation_Fence{Fence: &api.Fence{Lease: grant.Lease}}}
	ack := &api.Operation{Kind: &api.Operation_Ack{Ack: &api.AckRequest{Lease: job.Lease}}}
	send := &api.Operation{Kind: &api.Operation_Send{Send: &api.Send{Mailbox: "rpc"}}}
	release, peek := &api.ReleaseAfterRequest{Lease: job.Lease, Delay: hour}, &api.PeekRequest{Mailbox: "rpc"}

	queue := api.NewQueueServiceClient(web, follower)
	for i, err := range []error{execute(follower, ack, send), errorOf(queue.ReleaseAfter(ctx, release)), errorOf(queue.Peek(ctx, peek))} {
		if api.FailureOf(err).GetReason() != api.Reason_REASON_OLD_FORMAT || !api.NotExecuted(err) {
			t.Errorf("call %d to the follower: %v", i, err)
		}
	}
	queue = api.NewQueueServiceClient(web, leader)
	for i, err := range []error{errorOf(queue.ReleaseAfter(ctx, release)), errorOf(queue.Peek(ctx, peek))} {
		if connect.CodeOf(err) != connect.CodeUnimplemented {
			t.Errorf("call %d to the leader's QueueService: %v", i, err)
		}
	}
	oldLocks, oldMessages := api.NewLockServiceClient(web, leader), api.NewMessageServiceClient(web, leader)
	for i, err := range []error{
		execute(leader, send), execute(leader, fence), execute(leader, ack),
		errorOf(oldLocks.Renew(ctx, &api.RenewRequest{Lease: grant.Lease, Ttl: hour})),
		errorOf(oldLocks.Unlock(ctx, &api.UnlockRequest{Lease: grant.Lease})),
		errorOf(oldMessages.Extend(ctx, &api.ExtendRequest{Lease: job.Lease, Ttl: hour})),
		errorOf(oldMessages.Release(ctx, &api.ReleaseRequest{Lease: job.Lease})),
		errorOf(api.NewMailboxServiceClient(web, leader).Ack(ctx, ack.GetAck())),
	} {
		if api.FailureOf(err).GetReason() != api.Reason_REASON_INVALID {
			t.Errorf("call %d to the leader: %v", i, err)
		}
	}
	must(t, execute(follower, fence, ack))
}
