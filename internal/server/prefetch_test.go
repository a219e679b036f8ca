package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

// prefetchLog records what a session prefetches.
type prefetchLog struct {
	executorBackend
	batches []string
}

func (l *prefetchLog) Prefetch(keys [][]byte) {
	l.batches = append(l.batches, strings.Trim(fmt.Sprintf("%s", keys), "[]"))
}

func TestPrefetch(t *testing.T) {
	var many []string
	for i := range maxPrefetch + 3 {
		many = append(many, fmt.Sprint("a-key-of-some-length-", i))
	}
	inTwo := []string{strings.Join(many[:maxPrefetch], " "), strings.Join(many[maxPrefetch:], " ")}
	for _, c := range []struct {
		name    string
		dialect wire.Dialect
		in      string
		want    []string
	}{
		{"one request", wire.Memcache, "get a\r\n", nil},
		{"classic", wire.Memcache, "get a b\r\nset c 0 0 7\r\nget x\r\n\r\ngets d e\ndelete f noreply\r\nincr g 1\r\n", []string{"a b c d e f g"}},
		{"meta", wire.Memcache, "mg a v\r\nms b 6 T0\r\nmg x\r\n\r\nmd c\r\n", []string{"a b c"}},
		{"dialect", wire.Weensy, "get a\r\nset b 7\r\nget x\r\nget c\r\n", []string{"a b c"}},
		{"binary", wire.Memcache, packet.Requests(pk{Op: packet.Get, Key: "a"}, binarySet(packet.Set, 0, "b", "value"), pk{Op: packet.Get, Key: "c"}), []string{"a b c"}},
		{"transactions", wire.Memcache, "begin\r\nget a\r\ndelete b\r\ncommit\r\nbegin\r\nget c\r\ncommit\r\nget d\r\n", []string{"a b c d"}},
		{"long get", wire.Memcache, "get " + strings.Join(many, " ") + "\r\n", inTwo},
		{"long pipeline", wire.Memcache, "get " + strings.Join(many, "\r\nget ") + "\r\n", inTwo},
		{"other command", wire.Memcache, "get a\r\nget b\r\nversion\r\nget c\r\nget d\r\n", []string{"a b", "c d"}},
		{"incomplete value", wire.Memcache, "get a\r\nset b 0 0 1000\r\nget x\r\n", []string{"a b"}},
	} {
		l, config := &prefetchLog{executorBackend: executorBackend{newSlowLog()}}, testConfig(nil)
		config.Backend = l
		client := &pooledClient{pool: &sessionPool{env: &env{Config: config}}, idle: idleState{dialect: c.dialect}}
		if client.say(c.in); !slices.Equal(l.batches, c.want) {
			t.Errorf("%s: prefetched %q, want %q", c.name, l.batches, c.want)
		}
	}
}

// TestPrefetchScanIsBounded has input in which the scan finds fewer keys than the parser. If each
// key then started a scan of all that follows, one request could occupy a loop for minutes.
func TestPrefetchScanIsBounded(t *testing.T) {
	const keys = 10 * maxPrefetch
	for _, filler := range []string{"get\n", "begin\n", "get  b\n"} {
		tail := strings.Repeat(filler, 3*maxPrefetch)
		if n := new(keyBatch).addRequests(wire.Memcache, []byte(tail)); n > 2*maxPrefetch {
			t.Errorf("%q: %d lines were scanned", filler, n)
		}
		s := newSession(wire.Memcache, &env{Config: testConfig(newSlowLog())}, func() {})
		s.in.buf, s.req.Op, s.req.Keys = []byte(tail), wire.Get, []byte("  a")
		scans := 0
		for range keys {
			if s.prefetcher.left <= 0 {
				scans++
			}
			s.prefetcher.advance(s, []byte("a"))
		}
		if scans > keys/maxPrefetch {
			t.Errorf("%q: %d scans for %d keys", filler, scans, keys)
		}
	}
	if word, _ := cutWord([]byte(strings.Repeat("a", 1000))); len(word) != wire.MaxKeyLen {
		t.Errorf("a word of %d bytes was scanned", len(word))
	}
}

// FuzzPrefetch checks that any input gives keys that are part of it.
func FuzzPrefetch(f *testing.F) {
	for _, in := range []string{
		"", "get", "get ", "get  a", "set a", "set a 0 0 99999999999999999999999\r\nget b\r\n", "ms a -1\r\nmg b", "mg\r\nmg\r\n",
		packet.Requests(pk{Op: packet.Get, Key: "key"})[:25], strings.Repeat("\xff", 30), strings.Repeat("mg a\n", 2*maxPrefetch),
	} {
		f.Add([]byte(in))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		for _, d := range []wire.Dialect{wire.Weensy, wire.Memcache, wire.Binary} {
			var b keyBatch
			b.addFirst(d, slices.Clip(in))
			b.addRequests(d, slices.Clip(in))
			for _, key := range b.keys[:b.n] {
				if !strings.Contains(string(in), string(key)) {
					t.Errorf("%q is not in the input", key)
				}
			}
		}
	})
}
