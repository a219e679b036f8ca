package httpapi

import (
	"fmt"
	"testing"

	"weensydb"
	"weensydb/api"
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
	s := serve(t, Options{Settings: secured(g)})
	s.SetNode(follower.Node)
	s.tls = ca.Client(ca.Issue("rea%der"))
	reader, writer := s.stubs(t), s.stubs(t, as("writer", "secret"))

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
	c := clustertest.StartCalm(t, 3, nil)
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
