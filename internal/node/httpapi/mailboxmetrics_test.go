package httpapi

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend/counters"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func sends(mailbox string, count, size int) string {
	return strings.Repeat(fmt.Sprintf("send %s %d\r\n%s\r\n", mailbox, size, strings.Repeat("x", size)), count)
}

// The age of a mailbox is 0 while all of its jobs wait for their next attempt.
func TestFailingJobsAreReported(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	var seconds atomic.Int64
	db := open(t, weensydb.Config{Dir: t.TempDir(), Now: func() time.Time { return time.Unix(2e9+seconds.Load(), 0) }, Memcache: anyPort})
	s := serve(t, Options{MetricsNames: true})
	s.SetDB(db)
	converse(t, db, sends("bad", 1, 1)+sends("good", 1, 1))
	for _, backoff := range []time.Duration{0, 0, time.Hour} {
		job, err := db.Mailbox("bad").TryTake(t.Context())
		testutil.Must(t, err)
		testutil.Must(t, job.ReleaseAfter(t.Context(), backoff))
	}
	seconds.Add(1000)
	job, err := db.Mailbox("good").TryTake(t.Context())
	testutil.Must(t, err)
	testutil.Must(t, job.Ack(t.Context()))
	awaitHealthCheck(t, node(db).ServerConfig().Health)

	s.wantMetrics(t, map[string]float64{
		"mailbox_oldest_age_seconds": 0, "mailbox_failing_seconds": 1000, `health_condition{condition="jobs_failing"}`: 1,
		"deliveries_total": 4, "redeliveries_total": 2, `backlog_retrying_messages{mailbox="bad"}`: 1,
	})
	if stats := converse(t, db, "stats\r\n"); !strings.Contains(stats, "STAT deliveries 4\r\nSTAT redeliveries 2\r\n") {
		t.Errorf("the statistics are %s", stats)
	}
	if boxes, err := db.Mailboxes(t.Context(), ""); err != nil || len(boxes) != 1 || boxes[0].Retrying != 1 {
		t.Errorf("the mailboxes are %+v, %v", boxes, err)
	}
}

func TestBacklogMetrics(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	var seconds atomic.Int64
	db := open(t, weensydb.Config{
		Dir: t.TempDir(), Memcache: anyPort, Now: func() time.Time { return time.Unix(2e9+seconds.Load(), 0) },
	})
	plain, named := serve(t, Options{}), serve(t, Options{MetricsNames: true})
	plain.SetDB(db)
	named.SetDB(db)
	const odd = "private\xff\""
	converse(t, db, sends("private:dead", 2, 1))
	seconds.Add(30)
	converse(t, db, sends(odd, 3, 1)+"take "+odd+" 600000\r\nbegin\r\nafter 600000\r\n"+sends(odd, 1, 1)+"commit\r\n")
	seconds.Add(20)
	requests := sends("private-full", 100, 100_000)
	for i := range counters.MaxLargest {
		requests += sends(fmt.Sprint("a", i), 1, 1)
	}
	refusals := strings.Count(converse(t, db, requests), wire.ErrMailboxFull)
	awaitHealthCheck(t, node(db).ServerConfig().Health)

	plain.wantMetrics(t, map[string]float64{
		"mailbox_oldest_age_seconds": 20, "dead_letters": 2, "delayed_messages": 1, "healthy": 0,
		`refused_writes_total{reason="mailbox_full"}`: float64(refusals), `refused_writes_total{reason="no_memory"}`: 0,
		`health_condition{condition="mailbox_full"}`: 1,
	})
	fullest := plain.scrape(t)["mailbox_fullest_ratio"]
	if fullest < 0.95 || fullest > 1 {
		t.Errorf("the fullest mailbox has the ratio %v", fullest)
	}
	if _, body := plain.get("/metrics"); strings.Contains(body, "private") {
		t.Error("the metrics name a mailbox")
	}
	if stats := converse(t, db, "stats\r\n"); !strings.Contains(stats, fmt.Sprintf("mailbox_refusals %d\r\n", refusals)) {
		t.Errorf("after %d refusals: %s", refusals, stats)
	}

	const label = `{mailbox="private\\xff\\\""}`
	named.wantMetrics(t, map[string]float64{
		"backlog_messages" + label: 4, "backlog_leased_messages" + label: 1, "backlog_delayed_messages" + label: 1,
		"backlog_age_seconds" + label: 20, `backlog_age_seconds{mailbox="private:dead"}`: 50,
		`backlog_full_ratio{mailbox="private-full"}`: fullest,
	})
	if _, body := named.get("/metrics"); len(find(`\{mailbox="(.*)"\}`, body)) != counters.MaxLargest {
		t.Errorf("the metrics do not name %d mailboxes", counters.MaxLargest)
	}
}
