package client_test

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	"weensydb/client"
	"weensydb/internal/base/slot"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// fakeShards are proxies in front of one server, which record where each request arrives. Node 0 leads
// shard 0, and nodes 1 and 2 form shard 1. Only node 3 answers role, so it gets what has no direct route.
type fakeShards struct {
	mu      sync.Mutex // guards the rest
	leader  int        // of shard 1
	split   int        // the first slot of shard 1, and the version
	frozen  int        // a node that answers nothing, or -1
	replies map[string]string
	seen    map[string]int // the latest node, by the first two words of a request
}

func (f *fakeShards) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *fakeShards) answer(node int, line string) (reply string, own bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	words := strings.Fields(line)
	request := strings.Join(words[:min(2, len(words))], " ")
	f.seen[request] = node
	switch {
	case node == f.frozen:
		return "", true
	case request == "protocol stamps":
		return cmp.Or(f.replies[request], wire.ErrStampsNoLog) + "\r\n", true
	case request == "role" && node != 3:
		return "ROLE follower\r\n", true
	case strings.HasPrefix(request, "shards") && f.replies[request] == "":
		role := map[bool]string{true: "leader", false: "follower"}[node == 0 || node == f.leader]
		return fmt.Sprintf("SHARD %d %s %d\r\nSLOTS 0 %d 0\r\nSLOTS %[3]d 16383 1\r\nEND\r\n", min(node, 1), role, f.split, f.split-1), true
	}
	reply, own = f.replies[request]
	return reply, own
}

// serve relays one connection. The server gets a placeholder for each request that f answers, which keeps the
// replies to a pipeline in order.
func (f *fakeShards) serve(node int, near net.Conn, backend string) {
	const placeholder, placeholderReply = "mg placeholder k", "EN kplaceholder"
	far, err := net.Dial("tcp", backend)
	if err != nil {
		return
	}
	defer far.Close()
	ownReplies := make(chan string, 64)
	var replies sync.WaitGroup
	replies.Go(func() {
		for out := bufio.NewScanner(far); out.Scan(); {
			if out.Text() == placeholderReply {
				io.WriteString(near, <-ownReplies)
			} else {
				io.WriteString(near, out.Text()+"\r\n")
			}
		}
	})
	for in := bufio.NewScanner(near); in.Scan(); {
		line := in.Text()
		if reply, own := f.answer(node, line); own {
			ownReplies <- reply
			line = placeholder
		}
		io.WriteString(far, line+"\r\n")
	}
	far.(*net.TCPConn).CloseWrite()
	replies.Wait()
	last, _ := f.answer(node, "EOF")
	io.WriteString(near, last)
}

func openFakeShards(t *testing.T, replies map[string]string) (*fakeShards, *client.Client) {
	f := &fakeShards{leader: 1, split: slot.Count / 2, frozen: -1, replies: replies, seen: map[string]int{}}
	backend := openServer(t).MemcacheAddr()
	var addrs []string
	for node := range 4 {
		addrs = append(addrs, testutil.Serve(t, func(near net.Conn) { f.serve(node, near, backend) }))
	}
	return f, dbtest.Connect(t, client.Config{Addr: strings.Join(addrs, ","), Conns: 1})
}

// await repeats do, which must succeed, until a request arrives at one of the nodes.
func (f *fakeShards) await(t *testing.T, do func() error, request string, nodes ...int) {
	t.Helper()
	testutil.Eventually(t, fmt.Sprintf("%q goes to node %d", request, nodes), func() (arrived bool) {
		f.change(func() { f.seen[request] = -1 })
		must(t, do())
		f.change(func() { arrived = slices.Contains(nodes, f.seen[request]) })
		return arrived
	})
}

func (f *fakeShards) awaitRequest(t *testing.T, request string) {
	t.Helper()
	testutil.Eventually(t, request+" arrives", func() (arrived bool) {
		f.change(func() { _, arrived = f.seen[request] })
		return arrived
	})
}

const shardedIdentity = "IDENTITY 00000000000000aa 0 sharded\r\n"

func TestCallsGoToTheLeadersOfShards(t *testing.T) {
	t.Parallel()
	const low, high = "services/low", "{a}1"
	ctx := t.Context()
	f, cl := openFakeShards(t, map[string]string{"identity": shardedIdentity})
	f.change(func() { f.split = slot.Of([]byte(high)) })
	update := func(keys ...string) func() error {
		return func() error { return cl.Update(ctx, keys, put("v", keys...)) }
	}
	read := func() error {
		items, err := cl.GetMulti(ctx, low, high, "missing")
		if err == nil && len(items) != 2 {
			err = fmt.Errorf("GetMulti returns %v", items)
		}
		return err
	}
	f.await(t, func() error { return cl.Set(ctx, high, []byte("v")) }, "ms "+high, 1)
	f.await(t, update(high, "{a}2"), "commit", 1)
	f.await(t, update(high, low), "commit", 0)
	f.await(t, func() error { return lock(t, cl.Mutex(high)).Unlock(ctx) }, "lock "+high, 0)
	f.await(t, read, "mg "+low, 0)
	f.await(t, read, "mg "+high, 1)

	f.change(func() { f.leader = 2 })
	f.await(t, read, "mg "+high, 2)
	f.change(func() { f.leader, f.frozen = 1, 2 })
	f.await(t, read, "mg "+high, 1)
	f.change(func() { f.leader = -1 })
	f.await(t, read, "mg "+high, 3)
	f.change(func() { f.split++ })
	f.await(t, read, "mg "+high, 0)
}

func TestRefusalAfterHalfCloseIsRetried(t *testing.T) {
	t.Parallel()
	f, cl := openFakeShards(t, map[string]string{"identity": shardedIdentity, "delete k": "", "EOF": "SERVER_ERROR shard unavailable\r\n"})
	f.change(func() { f.split = 1 })
	f.await(t, func() error { return cl.Set(t.Context(), "k", []byte("v")) }, "ms k", 1)
	deleted := make(chan error, 1)
	go func() { deleted <- cl.Delete(t.Context(), "k") }()
	f.awaitRequest(t, "delete k")
	f.change(func() { f.leader = 2; delete(f.replies, "delete k") })
	must(t, <-deleted)
}

func TestMalformedSlotsAreIgnored(t *testing.T) {
	t.Parallel()
	for _, slots := range []string{"0 16384 0", "0 16383 256", "1 16383 0", "0 5 0", "0 16383 0\r\nSLOTS 0 16383 0"} {
		f, cl := openFakeShards(t, map[string]string{"identity": shardedIdentity, "shards 0": "SHARD 0 leader 1\r\nSLOTS " + slots + "\r\nEND\r\n"})
		f.awaitRequest(t, "shards 0")
		f.await(t, func() error { return cl.Set(t.Context(), "k", []byte("v")) }, "ms k", 3)
	}
}

func TestUnavailableShardKeepsTheConnection(t *testing.T) {
	t.Parallel()
	const refusal = "SERVER_ERROR shard unavailable\r\n"
	ctx := t.Context()
	f, cl := openFakeShards(t, map[string]string{"delete down": refusal, "mg down": refusal, "mg up": "EN\r\n"})
	f.change(func() { clear(f.seen) })
	_, midGet := cl.GetMulti(ctx, "up", "down", "up")
	f.change(func() { f.replies["begin"], f.replies["mg k"], f.replies["commit"] = "OK\r\n", "QUEUED\r\n", refusal })
	for i, err := range []error{midGet, cl.Delete(ctx, "down"), cl.Update(ctx, []string{"k"}, put("v", "k"))} {
		if !errors.Is(err, client.ErrShardUnavailable) || errors.Is(err, client.ErrUnknownOutcome) {
			t.Errorf("call %d: %v", i, err)
		}
	}
	must(t, cl.Set(ctx, "up", []byte("v")))
	f.change(func() {
		if _, greeted := f.seen["version"]; greeted {
			t.Error("the client has opened another connection")
		}
	})
}

func TestStampedWritesOfSeveralSlotsGoToShardZero(t *testing.T) {
	t.Parallel()
	// A pending offer is routed like an accepted one, and keeps the stamps out of the lines.
	f, cl := openFakeShards(t, map[string]string{"identity": shardedIdentity, "protocol stamps": wire.ErrOldFormat10})
	f.change(func() { f.split = 1 })
	must(t, cl.SetMulti(t.Context(), map[string][]byte{"{a}1": nil, "{a}2": nil, "b": nil}))
	for other, node := range map[string]int{"{a}2": 1, "b": 0} {
		keys := []string{"{a}1", other}
		f.await(t, func() error { return cl.Update(t.Context(), keys, put("v", keys...)) }, "commit", node)
		f.await(t, func() error { return cl.Exchange(t.Context(), keys[0], keys[1]) }, "exch {a}1", node)
	}
}
