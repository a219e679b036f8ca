//go:build integration

package cli

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/backend/admission"
	"weensydb/internal/cli/exit"
	"weensydb/internal/node/assembly"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// evictItemSize is the maximum item size in these tests.
const evictItemSize = 256 << 10

// A rejectedWrite is a request that fails if its value is large enough.
type rejectedWrite struct {
	name    string
	request func(key, value string) string
	removes bool // an item that may be evicted
}

var rejectedWrites = []rejectedWrite{
	{"text set", func(k, v string) string { return fmt.Sprintf("set %s 0 0 %d\r\n%s\r\n", k, len(v), v) }, true},
	{"meta set", func(k, v string) string { return fmt.Sprintf("ms %s %d\r\n%s\r\n", k, len(v), v) }, true},
	{"binary set", func(k, v string) string { return binarySet(k, v, 0) }, true},
	{"binary cas", func(k, v string) string { return binarySet(k, v, 1) }, false},
	{"meta cas", func(k, v string) string { return fmt.Sprintf("ms %s %d C0\r\n%s\r\n", k, len(v), v) }, false},
	{"meta append", func(k, v string) string { return fmt.Sprintf("ms %s %d MA\r\n%s\r\n", k, len(v), v) }, false},
	{"cas", func(k, v string) string { return fmt.Sprintf("cas %s 0 0 %d 1\r\n%s\r\n", k, len(v), v) }, false},
	{"add", func(k, v string) string { return fmt.Sprintf("add %s 0 0 %d\r\n%s\r\n", k, len(v), v) }, false},
	{"transaction", func(k, v string) string {
		return fmt.Sprintf("begin\r\nset %s 0 0 %d\r\n%s\r\ncommit\r\n", k, len(v), v)
	}, false},
}

func binarySet(key, value string, cas uint64) string {
	const headerSize, extras = 24, 8
	head := make([]byte, headerSize+extras)
	head[0], head[1], head[4] = 0x80, 0x01, extras
	binary.BigEndian.PutUint16(head[2:], uint16(len(key)))
	binary.BigEndian.PutUint32(head[8:], uint32(extras+len(key)+len(value)))
	binary.BigEndian.PutUint64(head[16:], cas)
	return string(head) + key + value
}

// replies sends requests on a new connection, and returns all that the server answers.
func replies(t *testing.T, addr, requests string) string {
	t.Helper()
	conn := testutil.Dial(t, addr)
	defer conn.Close()
	_, err := io.WriteString(conn, requests)
	check(t, err)
	check(t, conn.(interface{ CloseWrite() error }).CloseWrite())
	all, err := io.ReadAll(conn)
	check(t, err)
	return string(all)
}

// wantRemoval stores an item with and without a TTL, and checks whether reject removes it.
func wantRemoval(t *testing.T, db client.Cache, key string, policy weensydb.Eviction, what string, reject func()) {
	t.Helper()
	for _, options := range [][]client.Option{nil, {client.TTL(time.Hour)}} {
		check(t, db.Set(t.Context(), key, []byte("old"), options...))
		reject()
		want := policy == weensydb.EvictAny || policy == weensydb.EvictExpiring && options != nil
		if _, err := db.Get(t.Context(), key); want && !errors.Is(err, client.ErrNotFound) || !want && err != nil {
			t.Errorf("%s, TTL: %v: the item should be removed: %v, but Get returns %v", what, options != nil, want, err)
		}
	}
}

// checkRejectedWrites has the server at addr reject writes for their size and for lack of buffers.
func checkRejectedWrites(t *testing.T, addr, key string, policy weensydb.Eviction, buffers *admission.Budget) {
	t.Helper()
	db := dbtest.Connect(t, client.Config{Addr: addr})
	checkAll := func(value, reason string) {
		for _, w := range rejectedWrites {
			effective := policy
			if !w.removes {
				effective = weensydb.EvictNone
			}
			wantRemoval(t, db, key, effective, fmt.Sprint(policy, ": ", w.name, ": ", reason), func() {
				if got := replies(t, addr, w.request(key, value)); !strings.Contains(strings.ToLower(got), reason) {
					t.Errorf("%s: got %q, want %q", w.name, got, reason)
				}
			})
		}
	}
	checkAll(strings.Repeat("x", evictItemSize), "too large")
	checkRejectedCalls(t, db, key, policy)

	limit, request := buffers.Limit(), buffers.MaxRequest()
	defer buffers.SetLimit(limit)
	defer buffers.SetMaxRequest(request)
	buffers.SetLimit(evictItemSize / 2)
	buffers.SetMaxRequest(0)
	checkAll(strings.Repeat("x", evictItemSize*3/4), "out of memory")
}

// checkRejectedCalls does the same for the Go API.
func checkRejectedCalls(t *testing.T, db client.Cache, key string, policy weensydb.Eviction) {
	t.Helper()
	ctx, large := t.Context(), make([]byte, evictItemSize)
	tooLarge := func(err error) {
		if !errors.Is(err, client.ErrTooLarge) {
			t.Errorf("got %v, want ErrTooLarge", err)
		}
	}
	wantRemoval(t, db, key, policy, fmt.Sprint(policy, ": Set"), func() { tooLarge(db.Set(ctx, key, large)) })
	wantRemoval(t, db, key, weensydb.EvictNone, "Add", func() { tooLarge(db.Add(ctx, key, large)) })
	wantRemoval(t, db, key, weensydb.EvictNone, "CompareAndSwap", func() {
		item, err := db.Get(ctx, key)
		check(t, err)
		item.Value = large
		tooLarge(db.CompareAndSwap(ctx, item))
	})
}

var policies = []weensydb.Eviction{weensydb.EvictAny, weensydb.EvictExpiring, weensydb.EvictNone}

func TestRejectedSetOnASingleNode(t *testing.T) {
	t.Parallel()
	for _, policy := range policies {
		db := dbtest.OpenUnsynced(t, weensydb.Config{Evict: policy, Memory: 16 << 20, MaxItemSize: evictItemSize})
		checkRejectedCalls(t, db, "k", policy)
		checkRejectedWrites(t, db.MemcacheAddr(), "k", policy, (*assembly.DB)(db).ServerConfig().Gate.Budget)
	}
}

func TestRejectedSetNeedsTheRightToWrite(t *testing.T) {
	t.Parallel()
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: authtest.File(t, "reader secret read", "other secret write b", "owner secret write k")})
	check(t, err)
	db := dbtest.OpenUnsynced(t, weensydb.Config{Evict: weensydb.EvictAny, Memory: 16 << 20, MaxItemSize: evictItemSize, Security: security})
	set := rejectedWrites[0].request("k", strings.Repeat("x", evictItemSize))
	for user, effective := range map[string]weensydb.Eviction{"reader": weensydb.EvictNone, "other": weensydb.EvictNone, "owner": weensydb.EvictAny} {
		wantRemoval(t, db, "k", effective, user, func() { replies(t, db.MemcacheAddr(), "auth "+user+" secret\r\n"+set) })
	}
}

// TestClusterEvict changes the policy, and checks it through one node, for its own shard and another.
// In a full run, that node is a follower.
func TestClusterEvict(t *testing.T) {
	t.Parallel()
	c := clustertest.StartSharded(t, 2, testutil.Pick(1, 3), func(c *weensydb.Config) { c.MaxItemSize = evictItemSize })
	m := testutil.Pick(c.Leader, c.Follower)()
	admin := func(code int, want string, args ...string) {
		t.Helper()
		says(t, code, want, append(append([]string{"cluster"}, args...), "--cluster", m.Peer, "--cluster-key", c.KeyFile)...)
	}
	admin(exit.CodeUsage, "policy lru: must be none, expiring or any", "evict", "lru")
	for _, policy := range policies {
		name, addr := string(policy), m.Config.Memcache[0]
		for range 2 {
			admin(exit.CodeOK, "the eviction policy is "+name, "evict", name)
		}
		testutil.Eventually(t, "the node has the policy", func() bool { return m.Counters().Table.Eviction.String() == name })
		admin(exit.CodeOK, strings.Replace(", evict "+name+": 2 shards", ", evict none", "", 1), "status")
		admin(exit.CodeOK, `"eviction":"`+name+`"`, "status", "--json")
		if got := replies(t, addr, "stats settings\r\n"); !strings.Contains(got, "STAT eviction_policy "+name+"\r\n") {
			t.Errorf("the policy is %s, and the settings are\n%s", name, got)
		}
		for shard := range 2 {
			checkRejectedWrites(t, addr, c.KeyOn(shard, "k"), policy, m.ServerConfig().Gate.Budget)
		}
	}
}

func TestClusterInitSetsThePolicy(t *testing.T) {
	t.Parallel()
	c := clustertest.New(t, nil)
	m := c.Add()
	flags := " --cluster " + m.Peer + " --cluster-key " + c.KeyFile
	allSay(t, "cluster init --memory 64MiB --dir "+m.Config.Dir+flags, []commandLine{
		{"--evict lru", exit.CodeUsage, "--evict lru: must be"},
		{"--evict expiring", exit.CodeOK, "is node 1"},
	})
	c.StartMembers(1)
	allSay(t, "cluster", []commandLine{{"status" + flags, exit.CodeOK, ", evict expiring: 1 of 1 voter"}})
}

func TestImportIntoAnExpiringDatabase(t *testing.T) {
	t.Parallel()
	db := dbtest.OpenUnsynced(t, weensydb.Config{Evict: weensydb.EvictExpiring, Memory: 16 << 20, MaxItemSize: evictItemSize})
	o := clitest.Invoke(t, `{"key":"k","value":"`+strings.Repeat("v", evictItemSize)+`"}`, "import", "--server", db.MemcacheAddr())
	if !strings.Contains(o.Stderr, "if that has a TTL") || strings.Contains(o.Stdout, "delete any") {
		t.Errorf("%+v", o)
	}
}

func TestRestoreReportsEvictions(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	source, file := dbtest.OpenUnsynced(t, weensydb.Config{Memory: 64 << 20}), filepath.Join(t.TempDir(), "backup")
	values := map[string][]byte{}
	for i := range 100_000 { // their keys and values fit in the cluster, but not with their headers
		values[fmt.Sprint("k", i)] = make([]byte, 100)
	}
	check(t, dbtest.Connect(t, client.Config{Addr: source.MemcacheAddr()}).SetMulti(t.Context(), values))
	says(t, exit.CodeOK, "verified", "backup", file, "--server", source.MemcacheAddr())
	c := clustertest.StartSharded(t, 1, 1, func(c *weensydb.Config) { c.Evict, c.Memory = weensydb.EvictAny, 16<<20 })
	says(t, exit.CodeOK, "of the items were evicted", "cluster", "restore", file, "--cluster", c.Leader().Peer, "--cluster-key", c.KeyFile)
}
