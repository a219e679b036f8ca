package httpapi

import (
	"bufio"
	"io"
	"log/slog"
	"maps"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"weensydb"
	"weensydb/internal/archive/archiver"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/counters"
	"weensydb/internal/node/httpapi/metrics"
	"weensydb/internal/proxy"
	"weensydb/internal/storage/ssd"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
)

// scrape returns the values by series, without the prefix weensydb_.
func (s *site) scrape(t *testing.T, options ...option) map[string]float64 {
	t.Helper()
	status, body := s.get("/metrics", options...)
	if status != 200 {
		t.Fatal(status, body)
	}
	values := map[string]float64{}
	for _, m := range regexp.MustCompile(`(?m)^weensydb_(.*) (\S+)$`).FindAllStringSubmatch(body, -1) {
		values[m[1]], _ = strconv.ParseFloat(m[2], 64)
	}
	return values
}

func (s *site) wantMetrics(t *testing.T, want map[string]float64, options ...option) {
	t.Helper()
	got := s.scrape(t, options...)
	for series, value := range want {
		if n, ok := got[series]; !ok || n != value {
			t.Errorf("%s is %v (present: %v), want %v", series, n, ok, value)
		}
	}
}

// converse sends requests on a new connection, and returns the replies.
func converse(t *testing.T, db *weensydb.DB, requests string) string {
	c := testutil.Dial(t, db.MemcacheAddr())
	io.WriteString(c, requests+"quit\r\n")
	replies, err := io.ReadAll(c)
	if err != nil {
		t.Fatal(err)
	}
	return string(replies)
}

func TestMetricsFollowTheDatabase(t *testing.T) {
	t.Parallel()
	var seconds atomic.Int64
	s := serve(t, Options{})
	db := open(t, weensydb.Config{
		Dir: t.TempDir(), Memcache: []string{"127.0.0.1:0"}, Now: func() time.Time { return time.Unix(2e9+seconds.Load(), 0) },
	})
	s.SetDB(db)
	converse(t, db, "set a 0 0 1\r\nx\r\nget a b c\r\nget a\r\nsecret\r\nlock l 600000\r\nlock m 600000\r\n"+
		"send box 3\r\nabc\r\nsend box 2\r\nde\r\nsend box 1\r\nf\r\nrecv box\r\nbegin\r\nset b 0 0 1\r\nx\r\nprepare tx\r\n")
	waiter := testutil.Dial(t, db.MemcacheAddr())
	io.WriteString(waiter, "mn\r\nlock l 1000 600000\r\n")
	bufio.NewReader(waiter).ReadString('\n')
	seconds.Add(90)
	if err := db.Snapshot(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.wantMetrics(t, map[string]float64{
		`commands_total{command="get"}`: 2, `commands_total{command="set"}`: 2, `commands_total{command="lock"}`: 3,
		`commands_total{command="invalid"}`: 1, `commands_total{command="delete"}`: 0,
		`request_duration_seconds_count{kind="read"}`: 2, `request_duration_seconds_count{kind="write"}`: 3,
		`request_duration_seconds_count{kind="coordination"}`: 6,
		`hits_total{operation="get"}`:                         2, `misses_total{operation="get"}`: 2, "items": 1, "memory_limit_bytes": 32 << 20,
		"accepted_connections_total": 3, "locks": 2, "waiters": 1, "mailboxes": 1, "messages": 2, "message_bytes": 3,
		"prepared_transactions": 1, "prepared_oldest_age_seconds": 90,
		"wal_position": 8, "wal_disk_full": 0, "snapshots_total": 1, "snapshot_failures_total": 0, "snapshot_failed": 0,
	})
	before := s.scrape(t)
	for _, series := range []string{"wal_written_bytes_total", "wal_fsync_duration_seconds_count", "snapshot_size_bytes", "memory_free_bytes", "sent_bytes_total"} {
		if before[series] <= 0 {
			t.Errorf("%s is %v", series, before[series])
		}
	}

	if replies := converse(t, db, "stats reset\r\nstats\r\nabort tx\r\nunlock m 3\r\n"); !strings.Contains(replies, "STAT get_hits 0\r\n") {
		t.Errorf("after a reset: %s", replies)
	}
	s.wantMetrics(t, map[string]float64{"locks": 1, "prepared_transactions": 0, "prepared_oldest_age_seconds": 0})
	for series, n := range s.scrape(t) {
		if counter := regexp.MustCompile(`_(total|bucket|count|sum)\b`).MatchString(series); counter && n < before[series] {
			t.Errorf("stats reset took %s from %v to %v", series, before[series], n)
		}
	}
}

// withSSD adds the counters that only a cache has.
type withSSD struct{ fakeNode }

func (n withSSD) Counters() *counters.DB {
	c := n.fakeNode.Counters()
	c.SSD = new(ssd.Stats)
	return c
}

// fullSite returns a site that has every metric.
func fullSite(t *testing.T) (s *site, keyFile string, expiry time.Time) {
	ca := certs.NewCA(t)
	expiry = time.Now().Add(time.Hour)
	own := ca.IssueUntil("server", expiry)
	s = serve(t, Options{Settings: secured(guard(t, auth.Files{TLSCert: own.CertFile, TLSKey: own.KeyFile})), MetricsNames: true})
	s.tls = ca.Client()
	db := open(t, weensydb.Config{Dir: t.TempDir(), Memcache: []string{"127.0.0.1:0"}})
	testutil.Talk(t, testutil.Dial(t, db.MemcacheAddr()), "backup_verified\r\n", "OK\r\n")
	converse(t, db, "send jobs 1\r\nx\r\n")
	awaitHealthCheck(t, node(db).ServerConfig().Health)
	s.SetNode(withNames{withSSD{shardedNode(db)}, []string{"a\xff"}})
	return s, own.KeyFile, expiry
}

func TestCertificateMetrics(t *testing.T) {
	t.Parallel()
	s, keyFile, expiry := fullSite(t)
	s.wantMetrics(t, map[string]float64{"tls_certificate_expiry_timestamp_seconds": float64(expiry.Unix()), "reload_failed": 0})
	os.Remove(keyFile)
	s.guard.Reload()
	s.wantMetrics(t, map[string]float64{"reload_failed": 1})
}

const (
	alertsFile = "../../../deploy/alerts.yml"
	alertTests = "../../../deploy/alerts_test.yml"
	dayTests   = "../../../deploy/alerts_days_test.yml"
	namesFile  = "testdata/metrics.txt"
)

// archiverMetrics returns the metrics of an archiver, without those of the process.
func archiverMetrics() string {
	return ownMetrics(metrics.NewArchiverRegistry(archiver.New(archiver.Config{})))
}

// proxyMetrics is archiverMetrics for a proxy.
func proxyMetrics(t *testing.T) string {
	p := proxy.New(proxy.Config{Memory: 8 << 20, MaxConns: 1, Logger: slog.New(slog.DiscardHandler)})
	l := p.Serve(testutil.Listen(t), proxy.Target{Servers: testutil.ReserveAddr(t), Timeout: time.Second})
	defer l.Close(t.Context())
	return ownMetrics(metrics.NewProxyRegistry(p, func() []*proxy.Listener { return []*proxy.Listener{l} }))
}

func ownMetrics(registry *prometheus.Registry) string {
	reply := httptest.NewRecorder()
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(reply, httptest.NewRequest("GET", "/", nil))
	return strings.Join(regexp.MustCompile(`(?m)^(# \w+ )?weensydb_.*\n`).FindAllString(reply.Body.String(), -1), "")
}

func TestPromtool(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	testutil.NeedTools(t, "promtool")
	s, _, _ := fullSite(t)
	_, body := s.get("/metrics")
	if !strings.Contains(body, "\ngo_goroutines ") {
		t.Fatalf("no Go metrics in %.200q", body)
	}
	for _, args := range [][]string{{"check", "metrics"}, {"check", "rules", alertsFile}, {"test", "rules", alertTests, dayTests}} {
		cmd := exec.Command("promtool", args...)
		cmd.Stdin = strings.NewReader(body + archiverMetrics() + proxyMetrics(t))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", args, err, out)
		}
	}
}

// find returns the distinct first submatches of pattern, sorted.
func find(pattern, text string) []string {
	found := map[string]bool{}
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found[m[1]] = true
	}
	return slices.Sorted(maps.Keys(found))
}

func TestMetricsAndAlertsAreDocumented(t *testing.T) {
	testutil.Sequential(t)
	t.Parallel()
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	within := func(some, all []string, fault string) {
		t.Helper()
		if len(some) == 0 {
			t.Errorf("found nothing to check for %q", fault)
		}
		for _, name := range some {
			if !slices.Contains(all, name) {
				t.Errorf("%s %s", name, fault)
			}
		}
	}
	s, _, _ := fullSite(t)
	_, body := s.get("/metrics")
	body += archiverMetrics() + proxyMetrics(t)
	pages, _ := filepath.Glob("../../../docs/*.md") // the patterns are valid
	devPages, _ := filepath.Glob("../../../docs/dev/*.md")
	manual, rules := "", read(alertsFile)
	for _, page := range append(pages, devPages...) {
		manual += read(page)
	}
	const metric, alert = `\b(weensydb_[a-z]\w*)`, `\b(WeensyDB[A-Z]\w+)`
	exported, released := find(`# TYPE `+metric, body), find(metric, read(namesFile))
	within(exported, released, "is not in "+namesFile)
	within(released, exported, "was released, but is no longer exported")
	within(find(metric, manual), find(`(?m)^(?:# TYPE )?`+metric, body), "is in the manual, but not exported")
	for _, name := range find(metric+`\{(?:reason|kind|operation|role)=`, body) {
		family := regexp.MustCompile(`_(bucket|sum|count)$`).ReplaceAllString(name, "")
		help := find(`# HELP `+family+` (.*)`, body)[0]
		within(find(name+`\{\w+="(\w+)"`, body), find(`(\w+)`, help), "is a label value that the help of "+family+" omits")
	}
	within(find(metric, rules), find(`(?m)^`+metric, body), "is in a rule, but not exported")
	within(find(`reason=~?"(\w+)`, rules), find(`reason="(\w+)"`, body), "is a reason in a rule, but not exported")
	within(find(alert, rules), find(alert+`\n(?:.+\n)*? +description: `, rules), "has no description")
	within(find(alert, manual), find(alert, rules), "is in the manual, but has no rule")
	within(find(alert, rules), find(alert, read(alertTests)+read(dayTests)), "has no test")
}
