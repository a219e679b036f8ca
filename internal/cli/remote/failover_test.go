package remote

import (
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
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

func TestOnlyReadsAreRepeatedAfterLoss(t *testing.T) {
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
		cluster.FailAt("incr", fault)
		if _, err := c.Incr("n", 1); exit.Code(err) != exit.CodeUnreachable || !strings.Contains(err.Error(), "may or may not") {
			t.Errorf("fault %d: write: %v", fault, err)
		}
	}
}

func TestInvalidList(t *testing.T) {
	if _, err := (Security{}).Dial("127.0.0.1:1,nonsense", time.Second); exit.Code(err) != exit.CodeUsage {
		t.Error(err)
	}
}

func TestFailoverMutants(t *testing.T) {
	testutil.SkipInPlainRun(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a write is sent again", Test: "TestOnlyReadsAreRepeatedAfterLoss", File: "failover.go",
		Old: "return repeat.OfRequest(&r) <", New: "return !active && repeat.OfRequest(&r) <",
	}})
}
