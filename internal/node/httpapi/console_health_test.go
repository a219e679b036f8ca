//go:build integration && linux

package httpapi

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/health"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clustertest"
)

func TestConsoleHealth(t *testing.T) {
	testutil.Sequential(t)
	suite := newConsoleSuite(t)
	defer suite.running.Wait()
	suite.start("memory", testMemoryHealth)
	suite.start("tenants", testTenantHealth)
	if testutil.Quick() {
		return
	}
	suite.start("shards", testShardHealth) // the longest start first
	suite.start("cluster", testClusterHealth)
	suite.start("snapshot, transaction and certificate", testWarnings)
	suite.start("cache", testCacheHealth)
	suite.start("backups", testBackupHealth)
	suite.start("disk", testDiskHealth)
	suite.start("eviction", testEvictionHealth)
}

// reports waits for a condition in the banner, beside a badge that is not green.
func (p *tab) reports(condition, text string) {
	p.T.Helper()
	p.Until(`main:has(#state:is(.warning, .error)) #banner:not([hidden]) [data-condition=`+condition+`]`, text)
	p.Screenshot("health-" + condition)
}

func (p *tab) healthy() {
	p.T.Helper()
	p.Until("main:has(#banner[hidden]) #state.good", "Live")
}

var succeeds = testutil.Must

// setLarge writes values of 100 KiB to a range of keys, and returns how many were refused.
func (r *rig) setLarge(t *testing.T, from, to int) (refused int) {
	value := make([]byte, 100<<10)
	for i := from; i < to; i++ {
		if r.db.Set(t.Context(), fmt.Sprint("k", i), value) != nil {
			refused++
		}
	}
	return refused
}

// clockAhead returns a clock that is ahead by so many seconds.
func clockAhead(seconds *atomic.Int64) func() time.Time {
	return func() time.Time { return time.Now().Add(time.Duration(seconds.Load()) * time.Second) }
}

func testMemoryHealth(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{Memory: 64 << 20, Durability: weensydb.DurabilityNone})
	p := b.console(t, r.url, "overview", "")
	p.healthy()
	r.setLarge(t, 0, 510)
	p.reports(health.MemoryLow, "raise --memory")
	p.reports(health.MemoryFull, fmt.Sprintf("writes are refused (%d so far)", r.setLarge(t, 510, 900)))
	p.Wait(`/(9[7-9]|100)%of 54\.\d.MiB usable/.test(document.querySelector(".figures").textContent)`)
	r.wantMetrics(t, map[string]float64{"healthy": 0, `health_condition{condition="memory_full"}`: 1, `health_condition{condition="memory_low"}`: 0})
	r.want(t, "/healthz", 200, "ok")
	r.want(t, "/readyz", 200, "ok")
	for _, view := range evaluate[[]string](p, `[...document.querySelectorAll("#nav a")].map(a => a.hash.slice(1))`) {
		p.show(view)
		p.Wait(`document.querySelector("[data-condition=memory_full]").checkVisibility()`)
	}
	must(r.db.DeletePrefix(t.Context(), "k1"))
	p.healthy()
}

func testDiskHealth(t *testing.T, b browser) {
	volume := t.TempDir()
	if err := syscall.Mount("tmpfs", volume, "tmpfs", 0, "size=64m"); err != nil {
		testutil.Lacks(t, "root that may mount a tmpfs: "+err.Error())
	}
	t.Cleanup(func() { syscall.Unmount(volume, syscall.MNT_DETACH) })
	filler := filepath.Join(volume, "filler")
	succeeds(t, os.WriteFile(filler, make([]byte, 58<<20), 0o600))
	r := newRig(t, weensydb.Config{Dir: filepath.Join(volume, "data"), SegmentSize: 1 << 20, MaxItemSize: 128 << 10})
	p := b.console(t, r.url, "overview", "")
	p.reports(health.DiskLow, "of 64.0 MiB is free")
	testutil.Eventually(t, "the disk is full", func() bool {
		os.WriteFile(fmt.Sprint(filler, time.Now().UnixNano()), make([]byte, 6<<20), 0o600) // takes what a snapshot has freed
		r.setLarge(t, 0, 5)
		return evaluate[bool](p, `!!document.querySelector("[data-condition=disk_full]")`)
	})
	p.reports(health.DiskFull, "Free space")
	succeeds(t, os.Remove(filler))
	testutil.Retry(t, func() error { return r.db.Snapshot(t.Context()) }) // one may have failed
	p.healthy()
}

func testWarnings(t *testing.T, b browser) {
	ca, dir, ahead := certs.NewCA(t), t.TempDir(), new(atomic.Int64)
	old := ca.IssueUntil("secret", time.Now().Add(time.Hour))
	g := guard(t, auth.Files{TLSCert: old.CertFile, TLSKey: old.KeyFile})
	r := newRig(t, weensydb.Config{Dir: dir, Now: clockAhead(ahead), Security: (*weensydb.Security)(g)})
	must(r.tx.Prepare(t.Context(), &api.PrepareRequest{Name: "secret", Operations: operations(put("app:secret", ""))}))
	ahead.Store(120)
	obstacle := filepath.Join(dir, "snapshot.tmp")
	succeeds(t, os.MkdirAll(filepath.Join(obstacle, "secret"), 0o700))
	if r.db.Snapshot(t.Context()) == nil {
		t.Fatal("the snapshot has succeeded")
	}

	s := serve(t, Options{Settings: secured(guard(t, auth.Files{AuthFile: authtest.File(t, "tenant password read app:", "writer password write")}))})
	s.SetDB(r.db)
	p := b.console(t, "http://"+s.addr, "overview", "401")
	p.logIn("tenant", "password")
	p.reports(health.CertificateExpiring, "expires on")
	p.reports(health.TransactionStuck, "weensydb prepared")
	p.reports(health.SnapshotFailed, "weensydb snapshot")
	if text := evaluate[string](p, `document.querySelector("#banner").textContent`); strings.Contains(text, "secret") || strings.Contains(text, "/") {
		t.Errorf("the banner reveals a name or a path: %s", text)
	}
	writer := b.console(t, "http://"+s.addr, "overview", "401")
	writer.logIn("writer", "password")
	writer.Until("main:has(#banner[hidden]) #state:not(.good)", "Connected")

	renewed := ca.Issue("server")
	succeeds(t, os.Rename(renewed.CertFile, old.CertFile))
	succeeds(t, os.Rename(renewed.KeyFile, old.KeyFile))
	succeeds(t, g.Reload())
	must(r.tx.Abort(t.Context(), &api.AbortRequest{Name: "secret"}))
	succeeds(t, os.RemoveAll(obstacle))
	succeeds(t, r.db.Snapshot(t.Context()))
	p.healthy()
}

func testBackupHealth(t *testing.T, b browser) {
	began, ahead := time.Now(), new(atomic.Int64)
	now := func() time.Time { return began.Add(time.Duration(ahead.Load()) * time.Second) }
	r := newRig(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, MaxBackupAge: time.Second, Now: now})
	p := b.console(t, r.url, "overview", "")
	p.healthy()
	ahead.Store(2 * 3600)
	p.reports(health.BackupOld, "weensydb backup")
	r.wantMetrics(t, map[string]float64{`health_condition{condition="backup_old"}`: 1})
	testutil.Talk(t, testutil.Dial(t, r.db.MemcacheAddr()), "backup_verified\r\n", "OK\r\n")
	p.healthy()
}

func testCacheHealth(t *testing.T, b browser) {
	file := weensydb.SSDFile{Path: filepath.Join(t.TempDir(), "values"), Size: 64 << 20}
	r := newRig(t, weensydb.Config{Cache: true, Memory: 16 << 20, SSD: weensydb.SSDConfig{Files: []weensydb.SSDFile{file}, WriteBuffer: 1 << 20, Timeout: testutil.Timeout}})
	evicting := newRig(t, weensydb.Config{Cache: true, Memory: 16 << 20})
	evicting.setLarge(t, 0, 300)
	filled := time.Now()
	p := b.console(t, r.url, "overview", "")
	r.setLarge(t, 0, 300)
	testutil.Eventually(t, "a value is lost", func() bool { // at first, it may be in a write buffer
		succeeds(t, os.Truncate(file.Path, 0))
		for i := range 300 {
			r.db.Get(t.Context(), fmt.Sprint("k", i))
		}
		return node(r.db).Counters().SSD.Misses > 0
	})
	p.reports(health.SSDFailing, "Check the device")

	testutil.Eventually(t, "a check of the full cache", func() bool { return node(evicting.db).ServerConfig().Health.Report().Time.After(filled) })
	b.console(t, evicting.url, "overview", "").healthy()
}

func testEvictionHealth(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{Evict: weensydb.EvictAny, Memory: 16 << 20, Durability: weensydb.DurabilityNone})
	r.setLarge(t, 0, 200)
	awaitHealthCheck(t, node(r.db).ServerConfig().Health)
	p := b.console(t, r.url, "overview", "")
	p.Until(".figures", fmt.Sprint(must(r.db.Stats(t.Context())).Evictions, " evicted (any)"))
	p.healthy()
	p.Screenshot("health-eviction")
}

// consoleOf opens the overview of a member.
func (b browser) consoleOf(t *testing.T, m *clustertest.Member) *tab {
	s := serve(t, Options{})
	s.SetNode(m.Node)
	return b.console(t, "http://"+s.addr, "overview", "503|504")
}

func testClusterHealth(t *testing.T, b browser) {
	var clocks []*atomic.Int64
	c := clustertest.StartCalm(t, 3, func(c *weensydb.Config) {
		ahead := new(atomic.Int64)
		c.Now, clocks = clockAhead(ahead), append(clocks, ahead)
	})
	tabs := []*tab{b.consoleOf(t, c.Members[0]), b.consoleOf(t, c.Members[1])} // at least one is a follower
	tabs[1].healthy()
	clocks[2].Store(2)
	for _, p := range tabs {
		p.reports(health.ClockSkew, "Synchronize")
	}
	c.Members[2].Stop()
	for _, p := range tabs {
		p.reports(health.NoFaultTolerance, c.Members[2].Peer+" is unreachable")
		p.Wait(`!document.querySelector("[data-condition=clock_skew]")`)
		p.reports(health.NoFaultTolerance, "2 of 3 voters")
	}
	c.Members[0].Stop()
	tabs[1].reports(health.NoLeader, "Start a majority")
}

// testShardHealth looks at shard 1 from shard 0.
func testShardHealth(t *testing.T, b browser) {
	c := clustertest.StartCalm(t, 1, nil)
	c.EnableShards()
	members := c.AddShard(1, 3)
	c.AwaitBalance()
	c.AwaitVoters(4)
	p := b.consoleOf(t, c.Members[0])
	p.healthy()
	m := members[2]
	id := m.Status().ID
	m.Stop()
	p.reports(health.NoFaultTolerance, "Shard 1: Fault tolerance is lost")

	expiring := certs.NewCA(t).IssueUntil("server", time.Now().Add(time.Hour))
	m.Config.Security = (*weensydb.Security)(guard(t, auth.Files{TLSCert: expiring.CertFile, TLSKey: expiring.KeyFile}))
	m.Start()
	p.reports(health.CertificateExpiring, fmt.Sprintf("Shard 1, node %d: ", id))
	p.Until("#state", "1 problem")
	for _, m := range members {
		m.Stop()
	}
	p.reports(health.ShardUnavailable, "Shard 1: ")
}
