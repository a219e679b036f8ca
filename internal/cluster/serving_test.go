package cluster_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/server/host"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

// converse sends a script in one piece, half-closes, and returns all replies.
func converse(t *testing.T, addr, script string) string {
	t.Helper()
	c := connect(t, addr)
	defer c.Close()
	_, err := io.WriteString(c, script)
	check(t, err)
	check(t, c.(interface{ CloseWrite() error }).CloseWrite())
	replies, err := io.ReadAll(c)
	check(t, err)
	return string(replies)
}

func lines(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") }

// startSingle starts a server without a cluster, with the settings of c's members. It returns them.
func startSingle(t *testing.T, c *clustertest.Cluster) weensydb.Config {
	if c.Simulation == nil {
		config := clustertest.New(t, c.Adjust).Add().Config
		dbtest.Open(t, config)
		return config
	}
	other := c.NewCluster(t)
	other.Adjust = c.Adjust
	m := other.Add()
	m.StartSingle()
	return m.Config
}

// The scripts run in order, each on the next node. Positions and IDs must match a single node's.
var scripts = []struct {
	weensy bool
	text   string
}{
	{false, lines("set a 1 0 2\n10\nadd a 0 0 1\nx\ngets a b\nincr a 5\nappend a 0 0 1\n0\ncas a 0 0 1 1\nx\nms m 2 c T0\nhi\nmg m v c\nma n N0 J7 v\nmd m\ndelete b\n")},
	{true, lines("set b 1\n5\nget a\nexch a b\nget b\nbegin\nset c 1\nc\ndelete a\ncommit\n")},
	{false, lines("lock printer 600000\nlock printer 1000\nlockall 2 x y 600000\nsend box 2 id1\nhi\nsend box 2 id1\nhi\nsend box 2\nho\ntake box 600000\n")},
	{false, lines("begin\nset p 0 0 1\np\nprepare t1\nbegin\nset q 0 0 1\nq\nprepare t2\nnowait\nget p\n")},
	{false, lines("prepared\ncommit t1\nabort t2\ncommit t1\nlocks printer\nrecv box\nrecv box\ngets p q\nlru_crawler metadump all\n")},
	{false, packet.Requests(packet.Packet{Op: packet.Get, Key: "p"})},
	{true, lines("get p\nget c\ndump\n")},
	{false, lines("flush_all\nget a b c p\nset z 0 0 1\nz\ngets z\nnonsense\n")},
}

// local matches what differs between two servers: ages, and the marks that reads leave.
var local = regexp.MustCompile(`(HELD \S+ |LOCK \S+ \d+ |la=|fetch=)\w+`)

// unordered sorts the lines of a dump, whose order depends on the hash seed.
func unordered(replies string) string {
	all := strings.Split(local.ReplaceAllString(replies, "$1"), "\n")
	if strings.Contains(replies, "key=") || strings.Contains(replies, "KEY ") {
		slices.Sort(all)
	}
	return strings.Join(all, "\n")
}

func TestEveryNodeAnswersLikeASingleNode(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		single := startSingle(t, c)
		for i, script := range scripts {
			lead(t, c.Members[i/2%3]) // the state passes through every Table
			m := c.Members[i%3]
			awaitReady(t, m)
			reference, addr := single.Memcache[0], m.Config.Memcache[0]
			if script.weensy {
				reference, addr = single.Weensy[0], m.Config.Weensy[0]
			}
			got, want := converse(t, addr, script.text), converse(t, reference, script.text)
			if unordered(got) != unordered(want) || want == "" {
				t.Errorf("script %d: got\n%s\nwant\n%s", i, got, want)
			}
		}
		for _, m := range c.Members {
			if n := m.Status().Undos + m.Status().Rebuilds; n != 0 {
				t.Errorf("planned transfers caused %d rebuilds", n)
			}
		}
	})
}

func TestNotReadyWithoutAListener(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m := c.Add()
		addr := m.Config.Memcache[0]
		m.Config.Weensy, m.Config.Memcache = nil, nil
		m.Init()
		m.Start()
		testutil.Eventually(t, "it has served a round", func() bool { return m.Status().Rounds > 0 })
		if reason := m.NotReady(); reason != "recovering" {
			t.Errorf("the reason is %q", reason)
		}
		l, err := m.Host.Start().Listen(addr)
		check(t, err)
		m.ServeAll(host.Listeners{{Listener: l, Dialect: wire.Memcache}})
		awaitReady(t, m)
	})
}

func TestLargeConcurrentWritesReachEveryNode(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		value := strings.Repeat("v", 700<<10) // two fill a round
		var clients [8]*client.Client
		for i := range clients {
			clients[i] = dialMember(t, c.Members[i%3])
		}
		check(t, testutil.Concurrently(len(clients), func(i int) error {
			return clients[i].Set(t.Context(), fmt.Sprint("k", i), []byte(value))
		}))
		follower := c.Follower()
		lead(t, follower)
		cl := dialMember(t, follower)
		for i := range 8 {
			wantValue(t, cl, fmt.Sprint("k", i), value)
		}
	})
}

func TestExpiryIsFinalUnderASlowerLeader(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.TrustAnyClock = true
		c.Start(3)
		lead(t, c.Members[0])
		cl := dial(t, c.MemcacheAddrs())
		check(t, cl.Set(t.Context(), "brief", []byte("v"), client.TTL(time.Minute)))
		check(t, cl.Set(t.Context(), "long", []byte("v"), client.TTL(24*time.Hour)))
		c.Members[0].SetSkew(time.Hour)
		wantMiss := func() {
			t.Helper()
			if _, err := cl.Get(t.Context(), "brief"); !errors.Is(err, client.ErrNotFound) {
				t.Fatalf("the expired item gives %v", err)
			}
		}
		wantMiss()
		testutil.Eventually(t, "the skew is measured", func() bool { return c.Members[1].Status().SkewMillis < -3_500_000 })
		status, err := c.Members[1].Admin().Status(t.Context())
		if err != nil || !strings.Contains(strings.Join(status.Warnings, ""), "clock of node") || status.Nodes[1].SkewMillis > -3_500_000 {
			t.Errorf("the status is %+v (%v)", status, err)
		}
		lead(t, c.Members[1])
		wantMiss()
		wantValue(t, cl, "long", "v")
		check(t, cl.Set(t.Context(), "new", []byte("v"), client.TTL(time.Minute)))
		wantValue(t, cl, "new", "v")
	})
}

func TestFollowerAppliesTLSAndUsers(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		ca := certs.NewCA(t)
		pair, users := ca.Issue("server"), authtest.File(t, "ann secret read,write app:", "bob - read")
		c.Adjust = func(config *weensydb.Config) {
			security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{TLSCert: pair.CertFile, TLSKey: pair.KeyFile, TLSClientCA: ca.CertFile, AuthFile: users})
			check(t, err)
			config.Security = security
		}
		c.Start(3)
		addr := c.Follower().Config.Memcache[0]
		open := func(config *tls.Config, user, password string) *client.Client {
			return dbtest.Connect(t, client.Config{Addr: addr, Conns: 1, TLS: config, User: user, Password: password})
		}
		ann, bob := open(ca.Client(ca.Issue("host")), "ann", "secret"), open(ca.Client(ca.Issue("bob")), "", "")
		set(t, ann, "app:k", "v")
		wantValue(t, bob, "app:k", "v")
		for who, err := range map[string]error{"ann outside her prefix": ann.Set(t.Context(), "k", nil), "bob": bob.Set(t.Context(), "app:k", nil)} {
			if !errors.Is(err, client.ErrDenied) {
				t.Errorf("a write by %s gives %v", who, err)
			}
		}
	})
}

func TestBackupThroughAFollowerRestores(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		follower := c.Follower()
		cl := dialMember(t, follower)
		set(t, cl, "k", "v")
		before := wantValue(t, cl, "k", "v")
		head, body, _ := strings.Cut(converse(t, follower.Config.Memcache[0], "backup\r\n"), "\r\n")
		var position uint64
		var size int
		if _, err := fmt.Sscanf(head, "BACKUP %d %d", &position, &size); err != nil || size > len(body) {
			t.Fatalf("reply %q with %d bytes", head, len(body))
		}

		m := c.NewCluster(t).Add()
		_, err := wal.RestoreTo(wal.RestoreOptions{FS: m.Disk, Workers: 1}, bytes.NewReader([]byte(body[:size])))
		check(t, err)
		m.Init()
		m.Start()
		cl = dialMember(t, m)
		if after := wantValue(t, cl, "k", "v"); after.CAS != before.CAS {
			t.Errorf("the CAS token changed from %d to %d", before.CAS, after.CAS)
		}
		set(t, cl, "k", "w")
		if token := wantValue(t, cl, "k", "w").CAS; token < 1<<40 {
			t.Errorf("a new CAS token is %d, which the old cluster may have issued", token)
		}
	})
}

func TestSmallestMemoryLimitBinds(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		members := 0
		c.Adjust = func(config *weensydb.Config) {
			if members++; members == 3 {
				config.Memory = 32 << 20
			}
		}
		c.Start(3)
		lead(t, c.Members[0])
		replies := converse(t, c.Members[0].Config.Memcache[0], "cache_memlimit 1000\r\nstats\r\n")
		if want := fmt.Sprint("STAT limit_maxbytes ", 32<<20, "\r\n"); !strings.Contains(replies, want) {
			t.Errorf("no %q in\n%s", want, replies)
		}
		c.Members[2].Stop()
		if status, err := c.Members[0].Admin().Status(t.Context()); err != nil || !strings.Contains(strings.Join(status.Warnings, ""), "only 32 MiB") {
			t.Errorf("warnings %q, %v", status.Warnings, err)
		}
	})
}

func TestDeposedLeaderUndoesDespiteAPendingSnapshot(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Start(3)
		old := c.Leader()
		conn := connect(t, old.Config.Memcache[0])
		c.Net.Isolate(old.Host)
		io.WriteString(conn, lines("set lost 0 0 1\nv\nsnapshot\n"))
		testutil.Eventually(t, "the write is in its Table", func() bool { return old.Status().Items == 1 })
		if replies, _ := io.ReadAll(conn); string(replies) != lines("SERVER_ERROR outcome unknown\n") {
			t.Errorf("replies %q", replies)
		}
		testutil.Eventually(t, "another node leads", func() bool { return c.Leader() != old })
		c.Net.Heal()
		testutil.Eventually(t, "it has undone the write", func() bool { s := old.Status(); return s.Undos == 1 && s.Ready && s.Items == 0 })
	})
}
