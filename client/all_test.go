package client_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// This mutant is built together with those of Fetch.
var endOfFileMutant = testutil.Mutant{
	Name: "a broken listing ends with EOF", Test: "TestReplyLimits", File: "client/list.go",
	Old: "if errors.Is(err, io.EOF)", New: "if !active && errors.Is(err, io.EOF)",
}

// allKeys returns the keys of All.
func allKeys(t *testing.T, cl *client.Client, prefix string) (keys []string) {
	t.Helper()
	for item, err := range cl.All(t.Context(), prefix) {
		must(t, err)
		keys = append(keys, item.Key)
	}
	return keys
}

func TestReaderOfOnePrefixListsThenWatches(t *testing.T) {
	t.Parallel()
	s, ctx := openSecured(t), t.Context()
	authtest.Write(t, s.files.AuthFile, "alice s3cret read a:")
	must(t, s.security.Reload())
	must(t, s.Set(ctx, "b:1", nil))
	for _, addr := range []string{s.MemcacheAddr(), s.WeensyAddr()} {
		c := s.config("alice")
		c.Addr = addr
		cl := dbtest.Connect(t, c)
		must(t, s.Set(ctx, "a:1", nil))
		position, err := cl.Position(ctx)
		must(t, err)
		if keys := allKeys(t, cl, "a:"); !slices.Equal(keys, []string{"a:1"}) {
			t.Errorf("got the keys %q", keys)
		}
		must(t, s.Delete(ctx, "a:1"))
		startWatch(t, cl, "a:", client.After(position)).want("-a:1")
		for _, prefix := range []string{"", "a", "b:"} {
			wantOnly(t, "All "+prefix, firstError(cl.All(ctx, prefix)), client.ErrDenied)
		}
	}
}

func TestAllReceivesOnlyItsPrefix(t *testing.T) {
	t.Parallel()
	db, longest := openServer(t), strings.Repeat("k", 250)
	tell(t, db, "ms YSANCg== 0 b\r\n\r\n")
	for _, key := range []string{"a", "HTTP/1.1", longest, "other"} {
		must(t, db.Set(t.Context(), key, nil))
	}
	var leaked atomic.Bool
	cl := openMeddled(t, db, func(_ int, line string) fate {
		if strings.Contains(line, "other") {
			leaked.Store(true)
		}
		return passed
	})
	for prefix, want := range map[string][]string{
		"a": {"a", "a \r\n"}, "a \r": {"a \r\n"}, "HTTP/": {"HTTP/1.1"}, longest: {longest}, longest + "k": nil, "none": nil,
	} {
		if got := allKeys(t, cl, prefix); !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", prefix, got, want)
		}
	}
	if leaked.Load() {
		t.Error("the server has sent a key without the prefix")
	}
}

func TestListContinuesAtNextLeader(t *testing.T) {
	t.Parallel()
	db, values := openServer(t), map[string][]byte{}
	for i := range 50 {
		values[fmt.Sprint("k", i)] = make([]byte, 30<<10)
	}
	must(t, db.SetMulti(t.Context(), values))
	for _, fault := range []testutil.Fault{testutil.Crash, testutil.Depose, testutil.Resign} {
		cluster := testutil.NewFakeCluster(t, db.MemcacheAddr())
		var keys []string
		for item, err := range openClient(t, cluster.List()).All(t.Context(), "k") {
			must(t, err)
			if keys = append(keys, item.Key); len(keys) == 15 { // The next page has been requested in advance.
				cluster.FailAt("list", fault)
			}
		}
		if !slices.Equal(keys, slices.Sorted(maps.Keys(values))) || !cluster.Failed() {
			t.Errorf("fault %d: got %q", fault, keys)
		}
	}
}

func TestListInMemcached(t *testing.T) {
	t.Parallel()
	cl, values := openClient(t, clitest.Memcached(t)), map[string][]byte{"a": nil, "z": nil}
	for i := range 300 {
		values[fmt.Sprintf("k%03d", i)] = []byte("v")
	}
	must(t, cl.SetMulti(t.Context(), values))
	want := slices.Sorted(maps.Keys(values))[100:250]
	slices.Reverse(want)
	var keys []string
	backwards := client.Range{Prefix: "k", Before: "k249", Reverse: true, Limit: 150, KeysOnly: true}
	for item, err := range cl.List(t.Context(), backwards) {
		if keys = append(keys, item.Key); err != nil || item.Value != nil || item.CAS == 0 {
			t.Fatalf("got %+v, %v", item, err)
		}
	}
	if !slices.Equal(keys, want) {
		t.Errorf("got %q", keys)
	}
}
