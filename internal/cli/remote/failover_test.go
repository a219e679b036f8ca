package remote

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/base/version"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/wire"
)

func dialFake(t *testing.T, listed bool) (*Client, *testutil.FakeCluster) {
	weensy, _ := clitest.Open(t)
	cluster := testutil.NewFakeCluster(t, weensy)
	addr := cluster.Addrs[1]
	if listed {
		addr = cluster.List()
	}
	cluster.FailAt("version", testutil.Resign)
	c, err := (Security{}).Dial(addr, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if _, err := c.Set("n", []byte("0"), 0); err != nil {
		t.Fatal(err)
	}
	return c, cluster
}

// TestTransactionIsRepeatedFromBegin uses both protocols in one transaction.
func TestTransactionIsRepeatedFromBegin(t *testing.T) {
	t.Parallel()
	for _, listed := range []bool{true, false} {
		for _, at := range []string{"begin", "incr", "protocol weensy", "commit"} {
			c, cluster := dialFake(t, listed)
			cluster.FailAt(at, testutil.Resign)
			if err := c.Begin(); err != nil {
				t.Fatal(at, err)
			}
			_, first := c.Incr("n", 1)
			_, second := c.CompareSet("n", []byte("1"), []byte("5"))
			_, third := c.Incr("n", 1)
			var results []string
			_, err := c.Finish("", func(line []byte) error {
				results = append(results, strings.Fields(string(line))[0])
				return nil
			})
			if first != ErrQueued || second != ErrQueued || third != ErrQueued || !cluster.Failed() ||
				!slices.Equal(results, []string{"1", "STORED", "6", "COMMITTED"}) {
				t.Errorf("at %s: %v, %v, %v; results %q, %v", at, first, second, third, results, err)
			}
		}
	}
}

func TestOnlySafeRequestsAreRepeatedAfterLoss(t *testing.T) {
	t.Parallel()
	for _, fault := range []testutil.Fault{testutil.Crash, testutil.Depose, testutil.Freeze}[:testutil.Pick(2, 3)] { // Freeze waits for a timeout
		c, cluster := dialFake(t, true)
		cluster.FailAt("get", fault)
		if value, err := c.Get("n"); err != nil || string(value) != "0" || !cluster.Failed() {
			t.Errorf("fault %d: read %q, %v", fault, value, err)
		}
		if fault == testutil.Freeze {
			continue // no node is left to take over
		}
		cluster.FailAt("delete_prefix", fault)
		if _, err := c.DeletePrefix("n"); exit.Code(err) != exit.CodeUnreachable || !strings.Contains(err.Error(), "may or may not") {
			t.Errorf("fault %d: write: %v", fault, err)
		}
	}
}

func TestWritesTakeEffectOnce(t *testing.T) {
	t.Parallel()
	for _, listed := range []bool{true, false} {
		for _, fault := range []testutil.Fault{testutil.Crash, testutil.Depose} {
			c, cluster := dialFake(t, listed)
			transact := func() (string, error) {
				var results []string
				testutil.Must(t, c.Begin())
				c.Incr("n", 1)
				_, err := c.Finish("", func(line []byte) error {
					results = append(results, string(line))
					return nil
				})
				return strings.Join(results, " "), err
			}
			for _, step := range []struct {
				at, want string
				run      func() (string, error)
			}{
				{"incr", "1", func() (string, error) { return c.Incr("n", 1) }},
				{"commit", "2 COMMITTED", transact},
				{"send", "SENT #", func() (string, error) { return c.Send("box", nil, 0) }},
				{"commit", "SENT", func() (string, error) { return c.Send("box", nil, time.Hour) }},
				{"delete", "DELETED", func() (string, error) { return c.Delete("n") }},
			} {
				cluster.FailAt(step.at, fault)
				if got, err := step.run(); !strings.HasPrefix(got, step.want) || !cluster.Failed() {
					t.Errorf("fault %d at %s, listed %v: %q, %v", fault, step.at, listed, got, err)
				}
			}
			if line, err := c.Line(c.Dialect.AppendPurge(nil, wire.PurgeMailboxes, ""), wire.ReplyPurged); line != "PURGED 2 0" {
				t.Errorf("%q, %v", line, err)
			}
		}
	}
}

// TestRepetitionIsNotAnswered: after a lost reply, nothing but a result may say that a write was not executed.
func TestRepetitionIsNotAnswered(t *testing.T) {
	t.Parallel()
	const offer = "IDENTITY 00000000000000ab 1"
	for _, later := range []struct{ offer, reply string }{
		{"IDENTITY 00000000000000cd 1", "DELETED"},
		{wire.ErrOldFormat10, "DELETED"},
		{offer, wire.ErrNoLeader},
		{offer, wire.ErrUndecided + wire.ErrNoDisk},
	} {
		var lost atomic.Bool
		addr := testutil.Serve(t, func(conn net.Conn) {
			replies := map[string]string{"version": "VERSION " + version.Protocol(), "nowait": "OK", "protocol stamps": offer}
			if lost.Load() {
				replies["protocol stamps"], replies["delete k"] = later.offer, later.reply
			}
			for lines := bufio.NewScanner(conn); lines.Scan(); {
				reply := replies[testutil.Unstamped(lines.Text())]
				if reply == "" {
					lost.Store(true)
					return
				}
				fmt.Fprint(conn, reply, "\r\n")
			}
		})
		c, err := Security{}.Dial(addr, testutil.Timeout)
		testutil.Must(t, err)
		c.leader = c.Security.Track(addr, 100*time.Millisecond) // it limits the repetitions
		if _, err := c.Delete("k"); exit.Code(err) != exit.CodeUnreachable || !strings.Contains(err.Error(), "may or may not") {
			t.Errorf("%v: %v", later, err)
		}
		c.Close()
	}
}

func TestInvalidList(t *testing.T) {
	if _, err := (Security{}).Dial("127.0.0.1:1,nonsense", time.Second); exit.Code(err) != exit.CodeUsage {
		t.Error(err)
	}
}

func TestFailoverMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a write is sent again", Test: "TestOnlySafeRequestsAreRepeatedAfterLoss", File: "failover.go",
		Old: "return repeat.OfRequest(s.parse()) <", New: "return !active && repeat.OfRequest(s.parse()) <",
	}, {
		Name: "a write is repeated with a new stamp", Test: "TestWritesTakeEffectOnce", File: "once.go",
		Old: "w.batch == nil || w.batch.Lose()", New: "active || w.batch == nil || w.batch.Lose()",
	}})
}

func TestKeysContinueAfterABrokenPage(t *testing.T) {
	t.Parallel()
	rest := string(wire.Memcache.AppendList(nil, &wire.Range{After: "a", Limit: 2, KeysOnly: true}))
	addr := testutil.Serve(t, func(conn net.Conn) {
		for in := bufio.NewScanner(conn); in.Scan(); {
			switch line := in.Text() + "\r\n"; {
			case line == rest:
				fmt.Fprint(conn, "ITEM b 0 0 1 -1\r\nITEM c 0 0 1 -1\r\nMORE c\r\n")
			case strings.HasPrefix(line, "list"):
				fmt.Fprint(conn, "ITEM a 0 0 1 -1\r\nITEM b")
				return
			case line == "version\r\n":
				fmt.Fprintf(conn, "VERSION %s\r\n", version.Protocol())
			default:
				fmt.Fprint(conn, "OK\r\n")
			}
		}
	})
	c, err := (Security{}).Dial(addr, time.Hour)
	testutil.Must(t, err)
	defer c.Close()
	var keys string
	err = c.SortedKeys(wire.Range{Limit: 3}, func(key string) error {
		keys += key
		return nil
	})
	if keys != "abc" || err != nil {
		t.Errorf("got %q, %v", keys, err)
	}
}
