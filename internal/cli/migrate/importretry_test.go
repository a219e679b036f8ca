package migrate

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb"
	"weensydb/internal/cli/remote"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// TestImportBatchesRepeatedKeys: a batch for each repetition would cost an fsync each.
func TestImportBatchesRepeatedKeys(t *testing.T) {
	_, target := clitest.Open(t)
	for _, hangUp := range []bool{false, true} {
		c, err := remote.Security{}.Dial(clitest.Interfere(t, target, "ms", wire.ErrNoMemory, hangUp), testutil.Timeout)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		i := &importer{target: newPipeline(c), tally: &Tally{Out: io.Discard}, keys: map[string]bool{}}
		i.changed.L = &i.mu
		key := fmt.Sprint(hangUp)
		var queued atomic.Int32
		go func() {
			for _, value := range []string{"1", "2"} {
				i.put(&movedItem{key: []byte(key), value: []byte(value)}, itemName{key: key})
				queued.Add(1)
			}
		}()
		testutil.Eventually(t, "two requests are queued", func() bool { return queued.Load() == 2 })
		if err := i.store(i.batch); err != nil || i.tally.stored != 2 {
			t.Errorf("%d stored: %v", i.tally.stored, err)
		}
		testutil.Talk(t, testutil.Dial(t, target), "mg "+key+" v\r\n", "VA 1\r\n2\r\n")
	}
}

func TestImportBeginsDuringAnElection(t *testing.T) {
	_, target := clitest.Open(t)
	cluster := clitest.Interfere(t, target, "identity", "IDENTITY 00000000000000ab", false)
	c, err := remote.Security{}.Dial(clitest.Interfere(t, cluster, "identity", wire.ErrNoLeader, false), testutil.Timeout)
	testutil.Must(t, err)
	defer c.Close()
	if found, err := isCluster(c); !found {
		t.Errorf("the import takes the cluster for a single server, with the error %v", err)
	}
}

func TestImportEndsIfTheKindOfServerIsUnknown(t *testing.T) {
	_, target := clitest.Open(t)
	c, err := remote.Security{}.Dial(target, testutil.Timeout)
	testutil.Must(t, err)
	c.Close()
	if _, err := isCluster(c); err == nil {
		t.Error("a lost connection passes for a single server")
	}
}

// A client stores the same value between the probe and the add.
func TestImportLeavesAClientsItemAlone(t *testing.T) {
	_, target := clitest.Open(t)
	clitest.Ask(t, target, "set k 0 0 1\r\nv")
	c, err := remote.Security{}.Dial(clitest.Interfere(t, target, "ms", "NF", false), testutil.Timeout)
	testutil.Must(t, err)
	defer c.Close()
	i := newImporter(c, &Tally{Options: Options{IfAbsent: true}, Out: io.Discard})
	i.cluster = true
	i.put(&movedItem{key: []byte("k"), value: []byte("v")}, itemName{key: "k"})
	if err := i.finish(nil); err != nil || i.tally.stored != 0 || i.tally.existing != 1 {
		t.Errorf("%d stored and %d existing: %v", i.tally.stored, i.tally.existing, err)
	}
}

// Without nowait, an unavailable shard would end the new connection.
func TestImportReconnectsWithNoWait(t *testing.T) {
	_, target := clitest.Open(t)
	testutil.Talk(t, testutil.Dial(t, target), "begin\r\nset k 0 0 1\r\n1\r\nprepare t\r\n", "OK\r\nQUEUED\r\nSTORED\r\n")
	c, err := remote.Security{}.Dial(target, testutil.Timeout)
	testutil.Must(t, err)
	defer func() { c.Close() }()
	c.Broken = true
	testutil.Must(t, c.Reconnect())
	reply, err := c.RoundTrip([]byte("mg k\r\n"))
	if err != nil || string(reply.Line) != wire.ErrHeld {
		t.Errorf("got %+v, %v", reply, err)
	}
}

func TestImportReportsDeletedValues(t *testing.T) {
	cache := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true, Memory: 16 << 20, MaxItemSize: 1 << 10})
	_, durable := clitest.OpenIn(t, t.TempDir())
	full := clitest.Memcached(t, "-M", "-m", "2")
	set := func(key string, size int) {
		clitest.Ask(t, full, fmt.Sprintf("set %s 0 0 %d\r\n%s", key, size, strings.Repeat("v", size)))
	}
	for size := 1; size <= 64<<10; size *= 2 { // each size class takes a page
		set(fmt.Sprint(size), size)
	}
	for i := range 4 {
		set(fmt.Sprint("large", i), 400<<10)
	}
	for _, c := range []struct {
		target, reply string
		size          int
		deleted       bool
	}{
		{cache.MemcacheAddr(), "too large", 2 << 10, true},
		{durable, "too large", 1 << 20, false},
		{full, "too large", 1 << 20, true},
		{full, "out of memory", 400 << 10, true},
	} {
		conn, err := remote.Security{}.Dial(c.target, testutil.Timeout)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		var out strings.Builder
		i := newImporter(conn, &Tally{Out: &out})
		i.target.retrier.Waited = remote.ShortRetry
		for _, size := range []int{1, c.size} {
			i.put(&movedItem{key: []byte("d"), value: make([]byte, size)}, itemName{key: "d"})
		}
		if err := i.finish(nil); err != nil || i.tally.Report(&out) == nil || i.tally.stored != 1 || !strings.Contains(out.String(), c.reply) {
			t.Fatalf("%+v: %v\n%s", c, err, &out)
		}
		gone := clitest.Ask(t, c.target, "mg d") == "EN"
		if gone != c.deleted || (strings.Count(out.String(), "any earlier value") == 2) != gone {
			t.Errorf("%+v: gone: %v\n%s", c, gone, &out)
		}
	}
}
