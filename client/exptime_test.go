package client

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"weensydb/internal/clients/lowlevel"
)

func TestExptime(t *testing.T) {
	now := time.Unix(1_700_000_000, 500_000_000)
	const days = 24 * time.Hour
	for _, c := range []struct {
		name string
		p    lowlevel.Properties
		want int64
	}{
		{"never", lowlevel.Properties{}, 0},
		{"a nanosecond", lowlevel.Properties{TTL: 1}, 1},
		{"a second", lowlevel.Properties{TTL: time.Second}, 1},
		{"a bit more", lowlevel.Properties{TTL: time.Second + 1}, 2},
		{"30 days, the longest that counts from now", lowlevel.Properties{TTL: 30 * days}, 2_592_000},
		{"more than that", lowlevel.Properties{TTL: 30*days + 1}, 1_702_592_001},
		{"centuries", lowlevel.Properties{TTL: math.MaxInt64}, 10_923_372_038},
		{"over", lowlevel.Properties{TTL: -1}, -1},
		{"a moment", lowlevel.Properties{Expiry: time.Unix(1_700_000_100, 0)}, 1_700_000_100},
		{"a bit later", lowlevel.Properties{Expiry: time.Unix(1_700_000_100, 1)}, 1_700_000_101},
		{"1970, which is no relative time", lowlevel.Properties{Expiry: time.Unix(100, 0)}, -1},
		{"before that", lowlevel.Properties{Expiry: time.Unix(math.MinInt64/2, 0)}, -1},
		{"beyond 2038", lowlevel.Properties{Expiry: time.Unix(1<<31, 0)}, 1 << 31},
		{"beyond 9999", lowlevel.Properties{Expiry: time.Unix(1<<40, 0)}, 253_402_300_799},
	} {
		if got := c.p.Exptime(now); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

// TestExpiryStays: an item that is read and stored again, whenever that is, keeps the
// second at which it ends.
func TestExpiryStays(t *testing.T) {
	end := time.Unix(1_700_000_100, 0)
	for ms := range 100_000 {
		now := end.Add(time.Duration(ms-100_000) * time.Millisecond)
		ttl := int64((end.Sub(now) + time.Second - 1) / time.Second) // as a server tells it
		p := lowlevel.Properties{Expiry: expiry(ttl, now)}
		if got := p.Exptime(now); got != end.Unix() {
			t.Fatalf("%v before its end it would get %d, want %d", end.Sub(now), got, end.Unix())
		}
	}
	if got := expiry(-1, end); !got.IsZero() {
		t.Errorf("for ever is %v", got)
	}
	if got := expiry(math.MaxInt64, end); got.Before(end) {
		t.Errorf("a false server's number makes it %v", got)
	}
}

func TestCapExptimesChangesOnlyTimes(t *testing.T) {
	const requests = "begin\r\ntouch 5000000000 TIME\r\nmg T5000000000 NTIME RTIME v\r\nmd k I C5000000000 T-1\r\n" +
		"ms k 18 F4000000000 TTIME E5000000000\r\ntouch k 5000000000\r\nma k NTIME J5000000000 D5000000000 v\r\n" +
		"after 5000000000\r\nsend box 18\r\ntouch k 5000000000\r\nack box 5000000000 5000000000\r\ncommit\r\n"
	got := capExptimes([]byte(strings.ReplaceAll(requests, "TIME", "5000000000")), math.MaxInt32)
	if want := strings.ReplaceAll(requests, "TIME", "2147483647"); string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSwapSendsMemcachedTheRemainingTime(t *testing.T) {
	stores := make(chan string, 1)
	cl := openTalk(t, eachLine(func(line string) string {
		switch {
		case line == "version\r\n":
			return "VERSION 1.6.45\r\n"
		case line == "mn\r\n":
			return "MN\r\n"
		case strings.HasPrefix(line, "mg"):
			return "VA 1 f0 c7 t3600\r\nx\r\n"
		case strings.HasPrefix(line, "ms"):
			stores <- line
			return ""
		}
		return "HD\r\n"
	}))
	item, err := cl.Get(t.Context(), "k")
	must(t, err)
	must(t, cl.CompareAndSwap(t.Context(), item))
	line, ttl := <-stores, 0
	if _, err := fmt.Sscanf(line, "ms k 1 C7 T%d\r\n", &ttl); err != nil || ttl > 3600 || ttl < 3000 {
		t.Errorf("the request is %q, want a relative time without K", line)
	}
}
