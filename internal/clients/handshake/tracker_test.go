package handshake

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func TestSplit(t *testing.T) {
	cases := map[string][]string{
		"":                       {""},
		"a:1":                    {"a:1"},
		"a:1, [::1]:2,c:3":       {"a:1", "[::1]:2", "c:3"},
		"a:1,,b:2":               {"a:1", "", "b:2"},
		"unix:/a, b,c/d:1 ":      {"unix:/a, b,c/d:1 "},
		"unix:/a,b,unix:/c,d:1":  {"unix:/a,b", "unix:/c", "d:1"},
		"a:1,unix:/tmp/x,y.sock": {"a:1", "unix:/tmp/x,y.sock"},
	}
	if runtime.GOOS != "windows" {
		path := filepath.Join(t.TempDir(), "a,b:1")
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		cases["unix:"+path] = []string{"unix:" + path}
	}
	for list, want := range cases {
		if got := Split(list); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", list, got, want)
		}
	}
}

// answering serves a node that answers every line with reply(), or not at all if that is empty.
func answering(t *testing.T, reply func() string) (addr string) {
	return testutil.Serve(t, func(c net.Conn) {
		for in := bufio.NewScanner(c); in.Scan(); {
			if line := reply(); line != "" {
				io.WriteString(c, line+"\r\n")
			}
		}
	})
}

func always(line string) func() string { return func() string { return line } }

func choose(t *testing.T, o Options, timeout time.Duration, addrs ...string) (*Node, error) {
	tracker := o.Track(strings.Join(addrs, ","), timeout)
	tracker.isList = true // search even if there is one address
	t.Cleanup(tracker.Close)
	return tracker.Choose(t.Context())
}

func TestChoose(t *testing.T) {
	t.Parallel()
	dead, silent := testutil.ReserveAddr(t), answering(t, always(""))
	follower, old := answering(t, always("ROLE follower")), answering(t, always(wire.ErrUnknown))
	lost := answering(t, always("SERVER_ERROR no leader"))
	var probes atomic.Int32
	elected := answering(t, func() string {
		if probes.Add(1) < 3 {
			return "SERVER_ERROR not leader"
		}
		return "ROLE leader"
	})
	for _, addrs := range [][]string{{dead, silent, lost, elected}, {silent, dead, follower}, {dead, old}} {
		if n, err := choose(t, Options{}, time.Hour, addrs...); err != nil || n.Addr != addrs[len(addrs)-1] {
			t.Errorf("%q: got %v, %v; want the last", addrs, n, err)
		}
	}
	if _, err := choose(t, Options{}, time.Hour, dead, testutil.ReserveAddr(t)); !isRefused(err) {
		t.Errorf("all nodes down: %v", err)
	}
	testutil.Retry(t, func() error { // the timeout can pass before the node has answered
		_, err := choose(t, Options{}, 200*time.Millisecond, dead, lost)
		if err == nil {
			t.Fatal("a node without a leader was chosen")
		}
		if !strings.Contains(err.Error(), "no leader") {
			return err
		}
		return nil
	})
}

func TestWrongPasswordIsFinal(t *testing.T) {
	t.Parallel()
	var logins atomic.Int32
	rejecting := answering(t, func() string { logins.Add(1); return wire.ErrAuthFailure })
	_, err := choose(t, Options{User: "alice", Password: password}, time.Hour, answering(t, always("")), rejecting)
	if time.Sleep(5 * probePause); !errors.Is(err, ErrRejected) || logins.Load() != 1 {
		t.Errorf("got %v after %d logins", err, logins.Load())
	}
}

// TestServerNamePerAddress also checks that one node's TLS failure does not end the search.
func TestServerNamePerAddress(t *testing.T) {
	t.Parallel()
	var names [2]atomic.Pointer[string]
	var addrs []string
	for i, host := range []string{"localhost", "127.0.0.1"} {
		_, port, _ := net.SplitHostPort(testutil.Serve(t, func(c net.Conn) {
			tls.Server(c, &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
				names[i].Store(&hello.ServerName)
				return nil, nil
			}}).Handshake()
		}))
		addrs = append(addrs, net.JoinHostPort(host, port))
	}
	if _, err := choose(t, Options{TLS: new(tls.Config)}, time.Hour, addrs...); !errors.Is(err, ErrAuth) {
		t.Fatal(err)
	}
	if *names[0].Load() != "localhost" || *names[1].Load() != "" { // an IP address is not sent
		t.Errorf("server names %q and %q", *names[0].Load(), *names[1].Load())
	}
}

// TestRelayIsLeftForLeader checks that a working relay is replaced, and not cut off.
func TestRelayIsLeftForLeader(t *testing.T) {
	t.Parallel()
	var reachable atomic.Bool
	leader := answering(t, func() string { return map[bool]string{true: "ROLE leader"}[reachable.Load()] })
	tracker := Options{}.Track(leader+","+answering(t, always("ROLE follower")), time.Hour)
	tracker.relayFor = 0
	defer tracker.Close()
	relay, err := tracker.Choose(t.Context())
	if err != nil || relay.Addr == leader {
		t.Fatal(relay, err)
	}
	reachable.Store(true)
	testutil.Eventually(t, "a move", func() bool { return relay.Replaced.Err() != nil })
	if n, err := tracker.Choose(t.Context()); err != nil || n.Addr != leader || relay.Dead.Err() != nil {
		t.Errorf("got %v, %v; the relay is dead: %v", n, err, relay.Dead.Err())
	}
}

func TestRetryEnds(t *testing.T) {
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	for name, c := range map[string]struct {
		ctx      context.Context
		timeout  time.Duration
		failures int
		want     int // attempts
	}{
		"success": {t.Context(), time.Hour, 2, 3},
		"timeout": {t.Context(), 0, 2, 1},
		"context": {cancelled, time.Hour, 1 << 30, 0},
	} {
		attempts := 0
		err := Options{}.Track("unused:1", c.timeout).Retry(c.ctx, func() bool { attempts++; return attempts <= c.failures })
		if err != c.ctx.Err() || c.want > 0 && attempts != c.want {
			t.Errorf("%s: %d attempts, %v", name, attempts, err)
		}
	}
}
