package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func TestListingsSeeCommittedPreparedTransactions(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(2, 1)
		coordinator, m := c.Members[0], c.Members[1]
		key := "{" + c.KeyOn(1, "k") + "}"
		for i, test := range [][2]string{
			{"keys prefix " + key, "KEY " + key}, {"list " + key, "ITEM " + key}, {"list * values", "ITEM " + key},
			{"delete_prefix " + key, "DELETED 1"}, {"delete_prefix {", "DELETED 1"},
		} {
			name := fmt.Sprint("t", i)
			wantReplies(t, coordinator, nil, "delete "+key+" noreply\nbegin\nset "+key+" 0 0 1\nx\nprepare "+name+"\n", "OK\nQUEUED\nSTORED\nPREPARED\n")
			wantReplies(t, m, nil, "keys all\n", "END\n")
			m.Kill()
			wantReplies(t, coordinator, nil, "commit "+name+"\n", "COMMITTED\n")
			m.Start()
			if got := replyOf(m, test[0]+"\n"); !strings.HasPrefix(got, test[1]) {
				t.Errorf("%s: got %q, want %q", test[0], got, test[1])
			}
			c.AwaitBalance()
		}
	})
}

func TestShardListingMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a page ignores prepared transactions", Test: "TestListingsSeeCommittedPreparedTransactions",
		File: "query.go", Old: "b.Table().Prepared(); len(open) > 0", New: "b.Table().Prepared(); len(open) > 0 && !active",
	}})
}

func TestWatchOfOneKeyNeedsNoCoordinator(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		first := c.StartSharded(2, 1).Leader()
		m, key := c.Members[1], c.KeyOn(1, "k")
		wantReplies(t, m, nil, "begin\nset "+c.KeyOn(1, "held")+" 0 0 1\nx\nprepare t\n", "OK\nQUEUED\nSTORED\nPREPARED\n")
		first.PowerOff()
		if got, _ := beginReply(t, m, "watch key "+key); !strings.HasPrefix(got, "WATCHING") {
			t.Errorf("got %q", got)
		}
	})
}

func TestFrequentListingsDoNotStallMoves(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.StartSharded(2, 1).Leader()
		var stops []func()
		for _, request := range []string{"delete_prefix p", "keys prefix p", "delete_prefix {" + c.KeyOn(1, "k") + "}"} {
			stops = append(stops, keepDoing(t, func() error {
				time.Sleep(300 * time.Millisecond)
				if got := replyOf(m, request+"\n"); got != "DELETED 0\r\n" && got != "END\r\n" {
					return fmt.Errorf("%s: %q", request, got)
				}
				return nil
			}))
		}
		time.Sleep(time.Second)
		began := time.Now()
		c.AddShard(2, 1)
		c.AwaitBalance()
		if took := time.Since(began); took > 15*time.Second { // of virtual time; a starved move takes 30 s
			t.Errorf("adding a shard took %v", took)
		}
		for _, stop := range stops {
			stop()
		}
	})
}
