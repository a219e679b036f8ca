package httpapi

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/auth"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clustertest"
)

func TestCallsThroughAFollower(t *testing.T) {
	t.Parallel()
	ca, ctx := certs.NewCA(t), t.Context()
	own := ca.Issue("server")
	g := guard(t, auth.Files{TLSCert: own.CertFile, TLSKey: own.KeyFile, TLSClientCA: ca.CertFile, AuthFile: authtest.File(t, "rea%der - read", "writer secret read,write")})
	c := clustertest.StartCalm(t, 3, func(c *weensydb.Config) { c.Security = (*weensydb.Security)(g) })
	leader, follower := c.Leader(), c.Follower()
	s := serve(t, Options{Guard: g})
	s.SetNode(follower.Node)
	s.tls = ca.Client(ca.Issue("rea%der"))
	reader, writer := s.stubs(t, header(certificateHeader, "writer")), s.stubs(t, as("writer", "secret"))

	stream := must(reader.watch.Watch(ctx, &api.WatchRequest{Prefix: []byte("k"), Exact: true}))
	stream.Receive()
	retries := everyMutation(t, writer, ownName)
	refused(t, api.Reason_REASON_DENIED, errOf(reader.kv.Put(ctx, put("k", ""))))
	s.wantJSON(t, "KVService/Get", `{"key":"aw=="}`, 200, `"NQ=="`)
	s.wantDeadline(t, "MailboxService/Receive", `{"mailbox":"m","wait":"3600s"}`, as("writer", "secret"))
	waiting := later(func() (*api.ReceiveResponse, error) {
		return writer.mail.Receive(ctx, &api.ReceiveRequest{Mailbox: "m", Wait: hour})
	})
	reader.awaitWaiters(t, 1)

	leader.Stop()
	for kind, retry := range retries {
		if difference := retry(writer); difference != "" {
			t.Errorf("%s at the next leader: %s", kind, difference)
		}
	}
	must(writer.mail.Send(ctx, &api.SendRequest{Mailbox: "m"}))
	must(waiting())
	must(writer.kv.Put(ctx, put("k", "last")))
	var position uint64
	for value := ""; value != "last"; {
		if !stream.Receive() {
			t.Fatalf("the watch ended with %v", stream.Err())
		}
		for _, change := range stream.Msg().Changes {
			if value = string(change.Item.Value); stream.Msg().Position <= position {
				t.Errorf("position %d follows %d", stream.Msg().Position, position)
			}
		}
		position = stream.Msg().Position
	}
}

func TestCallToAStoppedMember(t *testing.T) {
	t.Parallel()
	c := clustertest.New(t, nil)
	m := c.Add()
	m.Init()
	m.Start()
	s := serve(t, Options{})
	s.SetNode(m.Node)
	retryRefused(t, api.Reason_REASON_UNAVAILABLE, func() error { return errOf(s.stubs(t).kv.Put(t.Context(), put("k", ""))) })
	m.Stop()
	refused(t, api.Reason_REASON_UNAVAILABLE, errOf(s.stubs(t).kv.Put(t.Context(), put("k", ""))))
}

func TestDeadlineWithoutALeader(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, nil)
	survivor, s := c.Follower(), serve(t, Options{})
	s.SetNode(survivor.Node)
	for _, m := range c.Members {
		if m != survivor {
			m.Stop()
		}
	}
	hurried, ctx := s.stubs(t, header("Connect-Timeout-Ms", "100"), header("Grpc-Timeout", "100m")), t.Context()
	status, names := api.NewStatusServiceClient(hurried.client, hurried.url), api.NewNameServiceClient(hurried.client, hurried.url)
	for name, call := range map[string]func() error{
		"Get":       func() error { return errOf(hurried.kv.Get(ctx, get("k"))) },
		"Put":       func() error { return errOf(hurried.kv.Put(ctx, put("k", ""))) },
		"List":      func() error { return errOf(hurried.kv.List(ctx, &api.ListRequest{})) },
		"GetStatus": func() error { return errOf(status.GetStatus(ctx, &api.GetStatusRequest{})) },
		"Resolve":   func() error { return errOf(names.Resolve(ctx, &api.ResolveRequest{Name: "n"})) },
		"Watch": func() error {
			stream := must(hurried.watch.Watch(ctx, &api.WatchRequest{}))
			for stream.Receive() {
			}
			return stream.Err()
		},
	} {
		// The node has yet to notice, and on a busy machine the deadline can pass before the call is read.
		testutil.Retry(t, func() error {
			if err := call(); fmt.Sprint(err) != "unavailable: not executed: no leader" {
				return fmt.Errorf("%s ended with %v", name, err)
			}
			return nil
		})
	}
}

// checkStreamsEndWith cuts the connections of a leader while a watch in each protocol goes through them.
func checkStreamsEndWith(t *testing.T, follower *stubs, leader *Server) {
	var streams []*connect.ServerStreamForClient[api.WatchResponse]
	for _, protocol := range []connect.ClientOption{connect.WithGRPC(), connect.WithGRPCWeb(), connect.WithProtoJSON()} {
		stream := must(api.NewWatchServiceClient(follower.client, follower.url, protocol).Watch(t.Context(), &api.WatchRequest{Prefix: []byte("idle")}))
		stream.Receive()
		streams = append(streams, stream)
	}
	leader.forwarder.server.Close()
	for _, stream := range streams {
		for stream.Receive() {
		}
		if err := stream.Err(); connect.CodeOf(err) != connect.CodeUnavailable || !strings.Contains(err.Error(), lostMessage) {
			t.Errorf("a stream ended with %v", err)
		}
	}
}

// checkForwardedCallsAreCharged: calls that the leader has not answered take from the allowance,
// unless they have asked to wait.
func checkForwardedCallsAreCharged(t *testing.T, follower *site, healthy *stubs) {
	const calls = 20
	each := func(procedure string, m proto.Message) net.Conn {
		return send(t, follower.addr, hello(1<<16)+streams(calls, func(i int) string { return callHeaders(i, procedure) + callBody(i, m) }))
	}
	inProgress := func() (n int32) {
		follower.roster.cutIf(func(c *conn) bool { n += c.calls.Load(); return false })
		return n
	}
	allowance := follower.roster.allowance
	waiting := each(api.MailboxServiceReceiveProcedure, &api.ReceiveRequest{Mailbox: "empty", Wait: hour})
	healthy.awaitWaiters(t, calls)
	testutil.Eventually(t, "waiters are not charged", func() bool { return allowance.Used() == 0 })
	waiting.Close()
	healthy.awaitWaiters(t, 0)

	must(healthy.tx.Prepare(t.Context(), &api.PrepareRequest{Name: "t", Operations: operations(put("held", ""))}))
	testutil.Eventually(t, "no call is in progress", func() bool { return inProgress() == 0 })
	held := each(api.KVServicePutProcedure, put("held", "v"))
	testutil.Eventually(t, "the puts wait", func() bool { return inProgress() == calls })
	for range 20 { // time for the follower to read their bodies
		must(healthy.kv.Get(t.Context(), get("k")))
	}
	if used := allowance.Used(); used < (calls-3)*admission.StreamCost {
		t.Errorf("%d unanswered calls are charged %d bytes", calls, used)
	}
	must(healthy.tx.Abort(t.Context(), &api.AbortRequest{Name: "t"}))
	for range calls {
		awaitFrame(t, held, endsStream)
	}
	testutil.Eventually(t, "the allowance is free", func() bool { return allowance.Used() == 0 })
}

// Before format version 3, a follower forwards calls as HTTP.
func TestForwarding(t *testing.T) {
	t.Parallel()
	c, ctx := clustertest.New(t, func(c *weensydb.Config) { c.WriteTimeout = time.Hour }), t.Context()
	voter, learner := c.Add(), c.Add()
	voter.InitRelaying()
	s, leader := serve(t, Options{}), Serve(nil, Options{Logger: quiet})
	defer leader.Close()
	voter.Start()
	leader.SetNode(voter.Node)
	learner.Start()
	s.SetNode(learner.Node)
	healthy := s.stubs(t)
	retryRefused(t, api.Reason_REASON_UNAVAILABLE, func() error { return errOf(healthy.kv.Put(ctx, put("k", "v"))) })

	// curl --http2 and Java's HttpClient offer an upgrade, which HTTP/2 cannot carry.
	s.wantJSON(t, "KVService/Get", `{"key":"aw=="}`, 200, `"dg=="`, header("Connection", "Upgrade"), header("Upgrade", "h2c"))

	checkForwardedCallsAreCharged(t, s, healthy)

	// Together, the unread events exceed 1 MiB on the one connection to the leader.
	ctx, cancel := context.WithTimeout(ctx, weensydb.DefaultConfig().WriteTimeout*2/3)
	defer cancel()
	s.stallWatchers(t, ctx, 12)
	for range 16 {
		must(healthy.kv.Put(ctx, put("k", strings.Repeat("v", 16<<10))))
		must(healthy.kv.Get(ctx, get("k")))
	}
	defer checkStreamsEndWith(t, healthy, leader)
	if testutil.Quick() {
		return
	}

	// The leader reclaims memory from streams without closing that connection.
	s.stallWatchers(t, t.Context(), 8)
	waiting := later(func() (*api.ReceiveResponse, error) {
		return healthy.mail.Receive(t.Context(), &api.ReceiveRequest{Mailbox: "m", Wait: hour})
	})
	healthy.awaitWaiters(t, 1)
	retryRefused(t, api.Reason_REASON_NO_MEMORY, func() error { return errOf(healthy.kv.Put(t.Context(), put("k", strings.Repeat("v", 900<<10)))) })
	testutil.Eventually(t, "memory is reclaimed", func() bool { return voter.Node.Counters().Server.Shed["reclaimed_replies"] > 0 })
	must(healthy.mail.Send(t.Context(), &api.SendRequest{Mailbox: "m"}))
	must(waiting())
}
