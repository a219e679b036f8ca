//go:build integration

package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weensydb"
	"weensydb/api"
	"weensydb/client"
	"weensydb/internal/backend/activity"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// testViews shows real data in each view, with HTML wherever users choose the text.
func testViews(t *testing.T, b browser) {
	r, ctx := newRig(t, weensydb.Config{SlowThreshold: time.Nanosecond, Memcache: anyPort}), t.Context()
	const value = "</textarea><script>alert(1)</script>\n" + markup
	must(r.kv.Put(ctx, put(markup, value)))
	must(r.kv.Put(ctx, put("invoice\u202efdp.exe\x00\xff ", "")))
	fence := must(r.locks.Lock(ctx, &api.LockRequest{Names: []string{markup}, Ttl: hour, Holder: markup})).Fence
	later(func() (*api.LockResponse, error) {
		return r.locks.Lock(ctx, &api.LockRequest{Names: []string{markup}, Ttl: hour, Wait: hour})
	})
	r.awaitWaiters(t, 1)
	for range 2 {
		must(r.mail.Send(ctx, &api.SendRequest{Mailbox: markup, Body: []byte("hello")}))
	}
	must(r.mail.Take(ctx, &api.TakeRequest{Mailbox: markup, Ttl: hour}))
	r.register(t, "files", "unix:/<b/id=injected>", 7)

	p := b.console(t, r.url, "", "")
	seen := func(name string) {
		t.Helper()
		if evaluate[bool](p, `document.querySelector("#injected, #view img, #editor img, body script") !== null`) {
			t.Errorf("%s: data became markup", name)
		}
		p.Screenshot("console-" + name)
	}
	p.Until(".figures", "Items3")
	p.Until(".figures", "1 waiter")
	p.show("keys", "3 keys")
	p.row(`invoice\u{202e}fdp.exe\x00\xff\x20`)
	seen("keys")
	p.edit(markup)
	p.field("#value", value)
	p.Until("#editor-title", markup)
	seen("editor")
	p.closeEditor()

	r.heat(t, markup)
	p.show("activity")
	p.Until(`[aria-label="Hot keys"] button`, markup)
	p.Until(`[aria-label="Slow log"]`, markup+"tcp:127.0.0.1:")
	seen("activity")
	p.show("locks")
	p.row(markup, markup, fmt.Sprint(fence), "", "", "1 waiting")
	p.Until(".queue li", ": waited ")
	p.Wait(`document.querySelector(".action button").getBoundingClientRect().right < document.querySelector(".table").getBoundingClientRect().right`)
	seen("locks")
	p.show("mailboxes")
	p.row(markup, "2", "1", "0", "0", "", "10 B", "0%", "0")
	seen("mailboxes")
	p.show("services")
	p.row("files", "unix:/<b/id=injected>", "7")
	seen("services")
	must(r.tx.Prepare(ctx, &api.PrepareRequest{Name: markup, Operations: operations(put(markup, ""))}))
	p.show("transactions")
	p.row(markup, "20", "", markup)
	seen("transactions")
	p.show("cluster", "single node")
	seen("single")
}

func testOverview(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{})
	must(r.kv.Put(t.Context(), put("k", "v")))
	p := b.console(t, r.url, "overview", "")
	p.Until(".charts", "No requests") // although the console is polling
	p.row("Throughput: Reads", "0/s", "0/s", "0/s", "0/s")
	testutil.Eventually(t, "reads in the charts", func() bool {
		must(r.kv.Get(t.Context(), get("k")))
		return evaluate[bool](p, `/Reads [1-9].*p50 \d.*Hits 100%.*In use \d/.test([...document.querySelectorAll(".plot")].map(e => e.ariaLabel).join())`)
	})
	p.Wait(`[...document.querySelectorAll(".plot .series-0 .line")].filter(line => /^M[\d.,LMh-]+$/.test(line.getAttribute("d"))).length === 4`)
	evaluate[bool](p, `document.querySelector(".plot").focus(), true`)
	p.press(kb.Home + kb.ArrowRight)
	p.Wait(`/^Throughput at [\d:]+: Reads /.test(document.activeElement.ariaLabel)`)

	dark := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}}}
	must(chromedp.Call(p.Context, emulation.SetEmulatedMedia, dark))
	p.Screenshot("console-dark")
	must(r.kv.Put(t.Context(), put(strings.Repeat("w", 250), "")))
	p.Do(chromedp.EmulateViewport(360, 740))
	for _, view := range [][2]string{{"overview", "Hits"}, {"keys", "www"}, {"activity", "Estimated"}} {
		p.show(view[0], view[1])
		p.Wait(`document.documentElement.scrollWidth <= 360`)
		p.Screenshot("console-narrow-" + view[0])
	}
}

// testModules checks the computations of the console directly.
func testModules(t *testing.T, b browser) {
	p := b.console(t, newRig(t, weensydb.Config{Cache: true}).url, "cluster", "")
	const imports = `const [bytes, format, samples, {Reason}] = await Promise.all(["bytes", "format", "samples", "api"].map(m => import("./console/" + m + ".js")));
		const status = (startTime, uptime, counts, hits, misses) => ({
			startTime, uptime, hits, misses, latencyBounds: ["0.001s", "0.003s"],
			requests: {read: {counts}, write: {counts: ["0", "0", "0"]}, coordination: {counts: ["0", "0", "0"]}},
		}), first = status("a", "1s", ["18446744073709551000", "0", "0"], "9007199254740993");`
	reasons := fmt.Sprintf("[%d,%d,%d,%d,%d,%d,%d,%d,%d,%d,%d]", api.Reason_REASON_NOT_FOUND, api.Reason_REASON_EXISTS, api.Reason_REASON_CAS_MISMATCH,
		api.Reason_REASON_LEASE_LOST, api.Reason_REASON_KEY_HELD,
		api.Reason_REASON_DECIDED, api.Reason_REASON_COMPACTED, api.Reason_REASON_SLOW_WATCHER,
		api.Reason_REASON_UNAVAILABLE, api.Reason_REASON_UNAUTHENTICATED, api.Reason_REASON_DENIED)
	for expression, want := range map[string]string{
		`Object.values(Reason).filter(n => n > 0)`: reasons,
		`samples.rates(first, status("a", "3s", ["18446744073709551050", "40", "10"], "9007199254740996", "1"))`: `{"read":50,"write":0,"coordination":0,"total":50,` +
			`"p50":0.001,"p90":0.003,"p99":0.003,"hitRatio":0.75}`,
		`samples.rates(first, status("another term", "3s", ["0", "0", "0"]))`:   `null`,
		`samples.quantile(0.5, [0, 4, 0], [1, 3])`:                              `2`,
		`[format.integer("18446744073709551615"), format.span(3700)]`:           `["18,446,744,073,709,551,615","1 h 1 min"]`,
		`bytes.showName("é \\ \r\u200b\u00a0")`:                                 `"é \\\\ \\r\\u{200b}\\u{a0}"`,
		`bytes.escape(Uint8Array.of(0xc0, 0x80, 0xed, 0xa0, 0x80, 0xe2, 0x82))`: `"\\xc0\\x80\\xed\\xa0\\x80\\xe2\\x82"`,
		// Every notation returns sequences of these bytes unchanged, also by way of a text area.
		`(() => {
			const alphabet = [0, 10, 13, 32, 92, 110, 0x80, 0xa0, 0xae, 0xbb, 0xbf, 0xc2, 0xe2, 0xed, 0xef, 0xf0, 0xf4], n = alphabet.length;
			const area = document.createElement("textarea"), changed = [];
			for (let i = 0; i < n ** 4; i += 13) {
				const b = Uint8Array.from([1, n, n * n, n ** 3], place => alphabet[Math.floor(i / place) % n]);
				if (!bytes.equal(bytes.unescape(bytes.escape(b)), b)) changed.push(b);
				for (const {format, parse} of Object.values(bytes.notations)) {
					if ((area.value = format(b)) !== null && !bytes.equal(parse(area.value), b)) changed.push(b);
				}
			}
			return changed.slice(0, 3);
		})()`: `[]`,
	} {
		if got := evaluate[string](p, `(async () => {`+imports+`return JSON.stringify(`+expression+`)})()`); got != want {
			t.Errorf("%s: got %s, want %s", expression, got, want)
		}
	}
}

func testConnection(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{})
	must(r.locks.Lock(t.Context(), &api.LockRequest{Names: []string{"first"}, Ttl: hour}))
	proxy := newFaultyProxy(t, r.site)
	p := b.console(t, proxy.url, "locks", "")
	p.tolerated = "net::ERR_"
	p.row("first")
	proxy.set(func(string, http.ResponseWriter, func(http.ResponseWriter)) { panic(http.ErrAbortHandler) })
	p.Until("#state", "Disconnected")
	p.Until(".stale", "first")
	p.Screenshot("console-disconnected")

	proxy.set(nil)
	must(r.locks.Lock(t.Context(), &api.LockRequest{Names: []string{"second"}, Ttl: hour}))
	p.Until("#state", "Live")
	p.row("second")

	// The timer outlasts two rounds of every poll.
	const setHidden = `Object.defineProperty(document, "hidden", {value: %v, configurable: true}), document.dispatchEvent(new Event("visibilitychange"))`
	calls := evaluate[int](p, fmt.Sprintf(setHidden, true)+`, window.fetches = 0, window.fetch = (f => (...a) => (fetches++, f(...a)))(fetch),
		new Promise(done => setTimeout(() => done(fetches), 4100))`)
	if calls > 1 { // a heartbeat may have been between its two calls
		t.Errorf("a hidden tab made %d calls", calls)
	}
	evaluate[bool](p, fmt.Sprintf(setHidden, false))
	p.Wait(`fetches > 2`)
}

func testCache(t *testing.T, b browser) {
	r := newRig(t, weensydb.Config{Cache: true, DisableDump: true})
	must(r.kv.Put(t.Context(), put("k", "old")))
	p := b.console(t, r.url, "", "")
	p.Until("#server", "Cache")
	for _, view := range []string{"locks", "mailboxes", "transactions", "services"} {
		p.show(view, "Not available in a cache")
	}
	p.show("activity", "disabled", "No quotas are set")
	p.show("keys", "open a key by its full name")
	p.edit("k")
	p.fill("#value", "new")
	p.save("Saved.") // a cache refuses a request ID
	r.wantValue(t, "k", "new")
	p.closeEditor()
	p.mode("tree", "Listing keys is disabled")
	p.mode("changes", "Not available in a cache")
	p.show("cluster", "single node")
	p.lacks("#snapshot")
}

func testCluster(t *testing.T, b browser) {
	c := clustertest.StartCalm(t, 3, func(c *weensydb.Config) { c.SlowThreshold = time.Nanosecond })
	leader, follower := c.Leader(), c.Follower()
	var other *clustertest.Member
	var s *site
	for _, m := range c.Members {
		own := serve(t, Options{})
		if own.SetNode(m.Node); m == follower {
			s = own
		} else if m != leader {
			other = m
		}
	}
	id := func(m *clustertest.Member) string { return fmt.Sprint(m.Status().ID) }
	otherID := id(other)
	retryRefused(t, api.Reason_REASON_UNAVAILABLE, func() error { return errOf(s.stubs(t).kv.Put(t.Context(), put("k", "old"))) })
	p := b.console(t, "http://"+s.addr, "keys", "503|504")
	p.edit("k")
	p.fill("#value", "new")
	p.save("Saved.")
	p.closeEditor()
	p.show("overview", "Node uptime", "the whole cluster, 3 nodes")
	elsewhere := dbtest.Connect(t, client.Config{Addr: other.Config.Memcache[0], Conns: 1})
	testutil.Eventually(t, "the reads of another node's client in the charts", func() bool {
		must(elsewhere.Get(t.Context(), "k"))
		return evaluate[bool](p, `/Reads [1-9].*Hits 100%/.test([...document.querySelectorAll(".plot")].map(e => e.ariaLabel).join())`)
	})
	p.show("activity", "cover the whole cluster, 3 nodes", "Only the clients of node "+id(follower), "forwarded")
	p.show("cluster", "3 of 3 voters ready")
	p.row(id(leader), "leader", leader.Peer, "ready", "0")
	p.row(id(follower)+" (this node)", "follower", follower.Peer, "ready", "0")
	p.Screenshot("console-cluster")

	other.Stop()
	p.row(otherID, "unreachable", other.Peer)
	leader.Stop()
	p.Until("#state", "No leader")
	p.Until("#view", "0 of 3 voters ready")
	p.Wait(`document.querySelectorAll("main .notice").length === 1`)
	p.Screenshot("console-no-leader")
}

// testLostNode ends the node that serves the page.
func testLostNode(t *testing.T, b browser) {
	c := clustertest.StartCalm(t, 3, nil)
	own, other, silent := siteOf(t, c.Members[0]), siteOf(t, c.Members[1]), c.Members[2]
	p := b.console(t, "http://"+own.addr, "cluster", "503|504")
	p.tolerated += "|net::ERR_"
	p.Until("#view", "3 of 3 voters ready")
	p.Wait(`import("./console/samples.js").then(samples => window.surveyed = samples.survey), window.surveyed`)
	own.Close()
	c.Members[0].Stop()
	p.Until("#other-nodes", silent.Peer)
	p.Until("#other-nodes a", "http://"+other.addr+"/")
	p.Screenshot("console-lost-node")
	if text := evaluate[string](p, `document.querySelector("#view").innerText`); strings.Contains(text, "ready") {
		t.Errorf("the page still shows %q", text)
	}
	p.Origin = ""
	p.Click("#other-nodes a")
	p.awaitPage(`document.querySelector("#view").innerText.includes("2 of 3 voters ready")`)
}

// testPhone checks that every button of a wide table is on a narrow screen.
func testPhone(t *testing.T, b browser) {
	c := clustertest.StartCalm(t, 3, nil)
	s, ctx, name := siteOf(t, c.Leader()), t.Context(), strings.Repeat("long-name:", 5)+"dead"
	calls := s.stubs(t)
	must(calls.execute(ctx, put(name, ""), enqueue(name, name, nil)))
	must(calls.locks.Lock(ctx, &api.LockRequest{Names: []string{name}, Ttl: hour, Holder: name}))
	must(calls.tx.Prepare(ctx, &api.PrepareRequest{Name: name, Operations: operations(put("k", ""))}))
	p := b.console(t, calls.url, "", "503|504")
	p.Do(chromedp.EmulateViewport(360, 740))
	reachable := func(name, within string) {
		t.Helper()
		p.Wait(fmt.Sprintf(`(all => all.length > 0 && all.every(e => e.getBoundingClientRect().right <= 360))([...document.querySelectorAll(%q)])`,
			within+" .action button"))
		p.Screenshot("console-phone-" + name)
	}
	p.show("keys")
	p.mode("tree", "1 key")
	reachable("tree", "#view")
	for _, view := range []string{"locks", "transactions", "cluster", "mailboxes"} {
		p.show(view)
		reachable(view, "#view")
	}
	p.Click(".action button")
	reachable("peek", "#peek")
}

// A restagedNode is a real node that reports the status of another.
type restagedNode struct {
	*cluster.Node
	fake fakeNode
}

func (n restagedNode) Status() admin.NodeStatus                   { return n.fake.status }
func (n restagedNode) Survey(context.Context) admin.Status        { return n.fake.survey }
func (restagedNode) Activity(ctx context.Context) activity.Survey { return busyNode(nil).Activity(ctx) }

func testShards(t *testing.T, b browser) {
	s := serve(t, Options{})
	c := clustertest.StartSharded(t, 2, 1, nil)
	n := restagedNode{c.Leader().Node, shardedNode(nil)}
	s.SetNode(n)
	p := b.console(t, "http://"+s.addr, "cluster", "503|504")
	p.Until("#server", "Shard 0, node 1")
	p.Until("#view", "Moving 512 slots from shard 0 to shard 1: 25% of 4")
	p.row("0", "available", "active", "8,192", "50%", "5,000")
	p.row("2", "unavailable", "leaving", "4,096", "25%", "–")
	p.row("Shard 0, node 1 (this node)", "leader", "a1:6164")
	p.row("Shard 1, node 1", "leader", "b1:6164")
	p.Screenshot("console-shards")
	p.wantBusyNode()
	p.show("cluster")

	n.fake.survey.Balance = &shard.Progress{Problem: "<b>full</b>"}
	s.SetNode(n)
	p.Until("#view", "No slots can move while shard 2 is unavailable.")

	n.fake.survey.Shards = []admin.ShardStatus{{State: "joining", Available: true}} // its leader has not answered
	s.SetNode(n)
	p.Until("#view", "Slots cannot move yet: <b>full</b>.")
	p.row("0", "no answer", "joining", "0", "0%", "–")

	const host = "weensydb-shard-1-2.weensydb-nodes.production.svc.cluster.local"
	n.fake.survey.Nodes = append(slices.Clone(n.fake.survey.Nodes),
		admin.NodeStatus{ID: 2, Shard: new(1), Address: host + ":6164", Role: admin.Follower, Ready: true, Term: 123, Position: 123_456_789, Items: 1_234_567, Release: "0.7.0"},
		admin.NodeStatus{ID: 4, Shard: new(1), Address: "b4:6164", Role: admin.Follower, Ready: true, Slow: "disk"},
		admin.NodeStatus{ID: 3, Shard: new(1), Address: host + ":6165", Role: admin.Unreachable, Error: "lookup " + host + ": no such host"})
	s.SetNode(n)
	p.row("Shard 1, node 3", "unreachable")
	p.row("Shard 1, node 4", "followerslow disk", "b4:6164", "ready")
	p.Screenshot("console-long-cells")
	p.Wait(`(b => b.getBoundingClientRect().right < b.closest(".table").getBoundingClientRect().right)(document.querySelector("td.action button"))`)
	p.Do(chromedp.EmulateViewport(390, 800))
	p.Wait(`innerWidth === 390 && [...document.querySelectorAll("table .badge")].every(e => e.getBoundingClientRect().right < 378)`)
	p.Screenshot("console-narrow")
	p.Do(chromedp.EmulateViewport(1280, 800))

	s.SetNode(n.Node)
	p.row("1", "available", "active")
	p.Until("#view", "No slots are moving.")
	c.LeaderOf(1).Stop()
	p.row("1", "unavailable", "active")
	p.Until("#state", "Shard unavailable")
	p.Until("#view", "1 of 2 voters ready")
	p.Wait(`document.querySelectorAll("main .notice").length === 1`)
	p.Screenshot("console-shard-unavailable")
	s.wantMetrics(t, map[string]float64{`shard_available{shard="0"}`: 1, `shard_available{shard="1"}`: 0})
}

// wantBusyNode checks the Activity view of a busyNode.
func (p *tab) wantBusyNode() {
	p.show("activity", "cover 3 of 5 nodes", "Only the clients of node 1 of shard 0",
		"Without node 1 of shard 2 at c1:6164: connection refused.",
		"Without node 2 of shard 1 at b2:6164: no answer.",
		"Without the hot keys of node 3 of shard 1")
	p.row("shop", "0/s", "0 B/s", "0 B/s", "8,000", "24")
	p.row(markup, "0/s")
	p.row(`cart:\xff`, "", "48 MiB", "1 MiB", "64 MiB", "1", "72 MiB", "4")
	p.row(markup + " counting")
	p.row("cart:1", "", "1,800", "40/s")
	p.lacks("#injected")
	p.Screenshot("console-activity-shards")

	rates := evaluate[string](p, `import("./console/usage.js").then(({userRates}) => {
		const report = (time, a, b, error) => ({
			time, nodes: [{address: "n", error}], users: [{name: "a", requests: a}, {name: "b", requests: b}],
		});
		const earlier = [report(0, "98"), report(0, "500", "8"), report(0, "1", "1", "no answer"), null];
		return earlier.map(e => userRates(report(2000, "100", "10"), e).map(u => u.name + "=" + u.rate)).join(" ");
	})`)
	if want := "b=5,a=1 b=1,a=null a=null,b=null a=null,b=null"; rates != want {
		p.T.Errorf("the rates are %s, want %s", rates, want)
	}
}
