package server_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func loadQuotas(t *testing.T, text string) *weensydb.Quotas {
	t.Helper()
	quotas, err := weensydb.LoadQuotas(testutil.TempFile(t, text))
	testutil.Must(t, err)
	return quotas
}

// repliesTo sends requests on a new connection of a user. Either they or their replies must be short.
func (s *secured) repliesTo(t *testing.T, user, requests string) string {
	t.Helper()
	c := s.as(t, user)
	defer c.Close()
	c.send(t, requests+"quit\r\n")
	replies, err := io.ReadAll(c.in)
	testutil.Must(t, err)
	return string(replies)
}

// numberedRequests repeats a request n times. Its format has one verb, for the number.
func numberedRequests(n int, format string) string {
	verb := strings.Index(format, "%")
	end := verb + strings.Index(format[verb:], "d") + 1 // fmt is slow to scan a long value
	var requests strings.Builder
	requests.Grow(n * (len(format) + 10))
	for i := range n {
		fmt.Fprintf(&requests, format[:end], i)
		requests.WriteString(format[end:])
	}
	return requests.String()
}

// Each case also runs without quotas, to show that its load does harm.
func TestQuotasProtectTheOtherUser(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	const items = 200
	small, large := " 1000\r\n"+strings.Repeat("v", 1000)+"\r\n", " 30000\r\n"+strings.Repeat("v", 30000)+"\r\n"
	for _, c := range []struct {
		name    string
		cache   bool
		evict   weensydb.Eviction
		flood   string
		refused bool
	}{
		{"no eviction", false, weensydb.EvictNone, "set a:%d 0 0", true},
		{"no TTLs", false, weensydb.EvictExpiring, "set a:%d 0 0", true},
		{"TTLs", false, weensydb.EvictExpiring, "set a:%d 0 9000", false},
		{"messages", false, weensydb.EvictAny, "send a:%d", true},
		{"any item", false, weensydb.EvictAny, "set a:%d 0 0", false},
		{"cache", true, weensydb.EvictAny, "set a:%d 0 0", false},
		{"cache without eviction", true, weensydb.EvictNone, "set a:%d 0 0", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			run := func(quotas *weensydb.Quotas) (refused bool, failures int) {
				db := openWithUsers(t, func(config *weensydb.Config) {
					config.Memory, config.Cache, config.Evict, config.Quotas = 16<<20, c.cache, c.evict, quotas
					config.NoEviction = c.cache && c.evict == weensydb.EvictNone
				})
				defer db.Close()
				db.repliesTo(t, "b", numberedRequests(items, "set b:%d 0 9000"+small))
				flooded := db.repliesTo(t, "a", numberedRequests(testutil.Pick(600, 900), c.flood+large))
				try := func(n int, format, success string) {
					failures += n - strings.Count(db.repliesTo(t, "b", numberedRequests(n, format)), success)
				}
				try(10, "set b:new%d 0 0"+large, "STORED")
				if !c.cache {
					try(10, "lock b:%d 60000\r\n", "LOCKED")
					try(10, "send b:%d"+large, "SENT")
				}
				try(items, "mg b:%d\r\n", "HD")
				return strings.Contains(flooded, wire.ErrNoMemory), failures
			}
			if refused, failures := run(loadQuotas(t, "a: 2M\nb: 2M\n")); refused != c.refused || failures > 0 {
				t.Errorf("the heavy user was refused: %v; %d requests of the other have failed", refused, failures)
			}
			if testutil.Quick() {
				return
			}
			if _, failures := run(nil); failures == 0 {
				t.Error("the load is harmless without quotas")
			}
		})
	}
}

func TestQuotaReportsHideOtherPrefixes(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, func(c *weensydb.Config) {
		c.Cache, c.NoEviction, c.Quotas = true, true, loadQuotas(t, "a:hidden 0B\nb: 1K\nshared 1K\n* 1K\n")
	})
	db.as(t, "a").ask(t, "set a:hidden 0 0 1\r\nx\r\n", wire.ErrNoMemory+"\r\n")
	var size int
	_, err := fmt.Sscanf(db.repliesTo(t, "b", "set b: 0 0 1 noreply\r\nx\r\nkeys prefix b:\r\n"), "KEY b: %d", &size)
	testutil.Must(t, err)
	rows := fmt.Sprintf("prefix b:,size 1024,used %d,permanent %[1]d,expiring 0,locks 0,unevictable %[1]d,"+
		"protection 0,refused 0,evictions 0,counted yes", size)
	db.as(t, "b").ask(t, "stats quotas\r\n", "STAT 1:"+strings.ReplaceAll(rows, ",", "\r\nSTAT 1:")+"\r\nEND\r\n")
	db.as(t, "writer").ask(t, "stats quotas\r\n", wire.ErrDenied+"\r\n")
	db.dial(t, db.MemcacheAddr()).ask(t, "stats quotas\r\n", wire.ErrUnauthenticated+"\r\n")
	if got := db.repliesTo(t, "root", "stats quotas\r\n"); !strings.Contains(got, "STAT 2:refused 1\r") {
		t.Errorf("an administrator sees %q", got)
	}

	testutil.Eventually(t, "health names the prefix", func() bool {
		return strings.Contains(db.repliesTo(t, "root", "stats health\r\n"), `"a:hidden"`)
	})
	got := db.repliesTo(t, "a", "stats health\r\n")
	if !strings.Contains(got, "quota_full") || strings.Contains(got, "memory_full") || strings.Contains(got, "hidden") {
		t.Errorf("the tenant sees %q", got)
	}
	if got := db.repliesTo(t, "b", "stats health\r\n"); !strings.Contains(got, "STAT conditions 0\r\nEND") {
		t.Errorf("another tenant sees %q", got)
	}
}

func TestLongestQuotaList(t *testing.T) {
	t.Parallel()
	quotas := loadQuotas(t, numberedRequests(256, strings.Repeat("é", 123)+"%04d 1P\n"))
	db := openWithUsers(t, func(c *weensydb.Config) { c.Quotas = quotas })
	got := db.repliesTo(t, "root", "stats quotas\r\n")
	last := "STAT 256:prefix " + strings.Repeat("%C3%A9", 123) + "0255\r\n"
	if n := strings.Count(got, ":prefix "); n != 256 || !strings.Contains(got, last) || !strings.HasSuffix(got, "END\r\n") {
		t.Errorf("the reply has %d entries, or a wrong last one", n)
	}
}
