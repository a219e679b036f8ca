//go:build integration

package cli

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
)

// overflow is a number of items that need about twice the minimum memory.
const overflow = 1500

func serveSSD(t *testing.T, file string, args ...string) *cacheProcess {
	t.Helper()
	return serveCache(t, append(args, "--memory", "16M", "--ssd", file+":128M", "--ssd-timeout", "60s")...)
}

// filledSSD starts a cache that has about half of its values in file.
func filledSSD(t *testing.T, file string, args ...string) *cacheProcess {
	t.Helper()
	c := serveSSD(t, file, args...)
	c.fill(overflow)
	testutil.Eventually(t, "the writes are done", func() bool { return c.stat("extstore_io_queue") == 0 })
	return c
}

// nextOnSSD returns the first item after i whose value is on the SSD, and leaves it there.
func (c *cacheProcess) nextOnSSD(i int) int {
	c.t.Helper()
	for before := c.stat("get_extstore"); c.stat("get_extstore") == before; {
		i++
		c.send("mg " + cacheKey(i) + " v u\r\n")
		c.receive("VA 20000\r\n" + cacheValue(i) + "\r\n")
	}
	return i
}

func (c *cacheProcess) wantPositiveMetrics(names ...string) {
	c.t.Helper()
	metrics := fetch(c.t, "http://"+c.http+"/metrics")
	for _, name := range names {
		if !regexp.MustCompile(`\nweensydb_` + regexp.QuoteMeta(name) + ` [1-9]`).MatchString(metrics) {
			c.t.Errorf("metric %s is 0 or missing", name)
		}
	}
}

func TestCommandsOnSSD(t *testing.T) {
	t.Parallel()
	server, b := filledSSD(t, t.TempDir()+"/values"), -1
	// $a and $b are keys whose values, $A and $B, are on the SSD. $f and $c are the flags and CAS token
	// of $a. A bar is a line end, and a star in a reply matches the rest of the line.
	for _, step := range []struct{ name, request, reply string }{
		{"gets", "gets $a none $a|", "VALUE $a $f 20000 $c|$A|VALUE $a $f 20000 $c|$A|END|"},
		{"gat", "gat 0 $a|mg $a t|", "VALUE $a $f 20000|$A|END|HD t-1|"},
		{"touch", "touch $a 0|mg $a t v|touch $b -1|get $b|", "TOUCHED|VA 20000 t-1|$A|TOUCHED|END|"},
		{"append", "append $a 0 0 1|x|prepend $b 0 0 1|x|mg $a f v|mg $b v|", "STORED|STORED|VA 20001 f$f|$Ax|VA 20001|x$B|"},
		{"add and replace", "add $a 0 0 1|x|replace $b 0 0 1|x|mg $a v|mg $b v|", "NOT_STORED|STORED|VA 20000|$A|VA 1|x|"},
		{"cas", "cas $a 0 0 1 $c|x|cas $a 0 0 1 $c|y|mg $a v|", "STORED|EXISTS|VA 1|x|"},
		{"incr", "incr $a 1|mg $a v|", "CLIENT_ERROR *VA 20000|$A|"},
		{"writes between reads", "mg $a v|set $b 0 0 1|x|mg $b v|delete $a|mg $a v|", "VA 20000|$A|STORED|VA 1|x|DELETED|EN|"},
		{"meta", "mg $a s f c|md $a I|mg $a v|", "HD s20000 f$f c$c|HD|VA 20000 X W|$A|"},
		{"transaction", "begin|append $a 0 0 1|x|mg $a v|mg $b v|commit|", "OK|QUEUED|QUEUED|QUEUED|STORED|VA 20001|$Ax|VA 20000|$B|COMMITTED *"},
		{"aborted transaction", "begin|append $a 0 0 1|x|add $b 0 0 1|x|commit|mg $a v|", "OK|QUEUED|QUEUED|ABORTED 2 NOT_STORED|VA 20000|$A|"},
		{"exch", "exch $a $b|mg $a v|mg $b f v|", "EXCHANGED*VA 20000|$B|VA 20000 f$f|$A|"},
		{"cas by value", "protocol weensy|cas $b 20000 1|$Axcas $a 20000 1|$Ax", "OK*EXISTS|STORED *"},
	} {
		t.Run(step.name, func(t *testing.T) {
			c := server.reconnect(t)
			a := c.nextOnSSD(b)
			b = c.nextOnSSD(a)
			expand := strings.NewReplacer("|", "\r\n", "$a", cacheKey(a), "$b", cacheKey(b), "$A", cacheValue(a), "$B", cacheValue(b),
				"$f", fmt.Sprint(a), "$c", strings.TrimPrefix(c.ask("mg "+cacheKey(a)+" c u"), "HD c")).Replace
			c.send(expand(step.request))
			for i, part := range strings.Split(step.reply, "*") {
				if i > 0 {
					c.line()
				}
				c.receive(expand(part))
			}
		})
	}
	t.Run("binary", func(t *testing.T) {
		b = server.reconnect(t).nextOnSSD(b)
		c, key := server.reconnect(t), cacheKey(b)
		header := [24]byte{0: 0x80, 3: byte(len(key)), 11: byte(len(key))} // Get
		c.send(string(header[:]) + key)
		c.receive("\x81\x00\x00\x00\x04\x00\x00\x00" + string(binary.BigEndian.AppendUint32(nil, 4+cacheValueSize)))
		c.in.Discard(12) // opaque and CAS token
		c.receive(string(binary.BigEndian.AppendUint32(nil, uint32(b))) + cacheValue(b))
	})
	t.Run("a hot value returns to memory", func(t *testing.T) {
		c := server.reconnect(t)
		b = c.nextOnSSD(b)
		testutil.Eventually(t, "a read does not use the SSD", func() bool {
			before := c.stat("get_extstore")
			c.send("mg " + cacheKey(b) + " v\r\n")
			c.receive("VA 20000\r\n" + cacheValue(b) + "\r\n")
			return c.stat("get_extstore") == before
		})
	})
	for _, name := range strings.Fields("recache_from_extstore extstore_objects_read extstore_objects_written extstore_objects_used extstore_bytes_used extstore_pages_free") {
		if server.stat(name) <= 0 {
			t.Errorf("stat %s is not positive", name)
		}
	}
	server.wantPositiveMetrics("ssd_values", "ssd_hits_total", "ssd_promotions_total", "ssd_written_bytes_total")
}

func TestListOnSSD(t *testing.T) {
	t.Parallel()
	c, values := filledSSD(t, t.TempDir()+"/values"), map[string]string{}
	for token, more := "", true; more; more = token != "" {
		request, _ := json.Marshal(map[string]any{"prefix": []byte("k3:"), "pageToken": token})
		reply, err := http.Post("http://"+c.http+"/weensydb.v1.KVService/List", "application/json", strings.NewReader(string(request)))
		check(t, err)
		var page struct {
			Items         []struct{ Key, Value []byte }
			NextPageToken string
		}
		check(t, json.NewDecoder(reply.Body).Decode(&page))
		reply.Body.Close()
		for _, item := range page.Items {
			values[string(item.Key)] = string(item.Value)
		}
		token = page.NextPageToken
	}
	for i := 3; i < overflow; i += 10 {
		if values[cacheKey(i)] != cacheValue(i) {
			t.Fatalf("%s is listed with %.20q", cacheKey(i), values[cacheKey(i)])
		}
	}
	if c.stat("extstore_objects_read") == 0 {
		t.Error("no value was on the SSD")
	}
}

func TestStalledReadersOfSSD(t *testing.T) {
	t.Parallel()
	c := filledSSD(t, t.TempDir()+"/values")
	const readers, stride = 4, overflow / 8
	var stalled [readers]*cacheProcess
	for r := range stalled {
		var pipeline strings.Builder
		for i := range overflow {
			fmt.Fprintf(&pipeline, "mg %s v\r\n", cacheKey((i+r*stride)%overflow))
		}
		stalled[r] = c.reconnect(t)
		stalled[r].send(pipeline.String())
		_, err := stalled[r].in.Peek(1)
		check(t, err)
	}
	c.wantHits(overflow, overflow)
	c.fill(overflow)
	for i := range overflow {
		stalled[0].receive("VA 20000\r\n" + cacheValue(i) + "\r\n")
	}
}

// fileDamages leave the first MiB of a file intact. The other fields say how an SSD file reports them.
var fileDamages = map[string]struct {
	apply                 func(t *testing.T, file string)
	stat, reason, message string
}{
	"truncated": {
		func(t *testing.T, file string) { check(t, os.Truncate(file, 1<<20)) },
		"extstore_read_errors", "read", "cannot read the SSD file",
	},
	"overwritten": {
		func(t *testing.T, file string) {
			overwrite(t, filepath.Dir(file), filepath.Base(file), 1<<20, cacheNoise())
		},
		"badcrc_from_extstore", "checksum", "the SSD file has corrupt values",
	},
}

func TestDamagedSSDFile(t *testing.T) {
	t.Parallel()
	for name, damage := range fileDamages {
		t.Run(name, func(t *testing.T) {
			file := t.TempDir() + "/values"
			c := filledSSD(t, file)
			damage.apply(t, file)
			misses := overflow - c.hits(overflow)
			if counted, failed := c.stat("miss_from_extstore"), c.stat(damage.stat); misses == 0 || counted != misses || failed == 0 {
				t.Errorf("%d misses, miss_from_extstore %d, %s %d", misses, counted, damage.stat, failed)
			}
			c.wantPositiveMetrics("ssd_misses_total", `ssd_errors_total{reason="`+damage.reason+`"}`)
			c.Expect("WARN.*" + damage.message)
			c.fill(overflow)
			c.wantHits(overflow, overflow)
			c.stop(syscall.SIGTERM)
		})
	}
}
