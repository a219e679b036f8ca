//go:build integration

package simulated

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// The results of a workload are determined, because each key is of one of these kinds:
//
//   - A counter gets only increments, and only the final value is compared.
//   - A large value never changes.
//   - Any other key belongs to one client. That sends a request only when the one before has arrived, and awaits the
//     reply to each request that has one, unless it closes the connection.

// A diffWorkload is the keys that the clients of a pass share.
type diffWorkload struct {
	*diffPass
	views, pages []*hotCounter // by shard; slow readers write only to pages
	large        [][]string    // by shard, and then by size
}

type hotCounter struct {
	key        string
	increments atomic.Int64
}

var largeSizes = []int{20_000, 300_000, 1_000_000}

const (
	// crowdSize exceeds the connections of a pool, plus the largest values that the proxy's memory holds.
	crowdSize = 350

	// workloadTime is about how long the clients keep sending.
	workloadTime = 2 * time.Second

	// lateness is how long a late reader waits. It exceeds every delay that a prompt client may have.
	lateness = 3 * time.Second
)

func (p *diffPass) newWorkload() *diffWorkload {
	w := &diffWorkload{diffPass: p, large: make([][]string, len(p.leaders))}
	for shard, leader := range p.leaders {
		views, pages := &hotCounter{key: p.key(shard, "views")}, &hotCounter{key: p.key(shard, "pages")}
		w.views, w.pages = append(w.views, views), append(w.pages, pages)
		p.ask(leader, setRequest(views.key, "0")+setRequest(pages.key, "0"), "STORED", 2)
		for _, size := range largeSizes {
			key := p.key(shard, fmt.Sprint("large", size))
			w.large[shard] = append(w.large[shard], key)
			p.ask(leader, setRequest(key, strings.Repeat("0123456789", size/10)), "STORED", 1)
		}
	}
	return w
}

func (w *diffWorkload) checkCounters() {
	for _, c := range slices.Concat(w.views, w.pages) {
		if got, want := w.valueOf(w.leaders[0], c.key), fmt.Sprint(c.increments.Load()); got != want {
			w.t.Errorf("the server has counted %s of %s quiet increments of %s", got, want, c.key)
		}
	}
}

// The requests of the prompt clients.
const (
	idleRead   = "a read of an idle key"
	idleWrite  = "a write to an idle key"
	hotRead    = "a read of a hot key"
	sharedRead = "a read of a key that slow readers write"
)

// bePrompt notes the longest wait for a kind of request.
func (w *diffWorkload) bePrompt(ctx context.Context, kind string, rng *rand.Rand) {
	for ; ctx.Err() == nil; time.Sleep(upTo(rng, 50*time.Millisecond)) {
		shard := rng.IntN(len(w.leaders))
		key := map[string]string{idleRead: "read", idleWrite: "written", hotRead: "views", sharedRead: "pages"}[kind]
		conn := w.open(shard, pick(rng, diffProtocols...))
		began := time.Now()
		_, err := conn.exchange(conn.encode(choose(kind == idleWrite, "set", "get"), w.keyOn(shard, key), "v", false))
		conn.Close()
		w.record("a prompt client", nil, err)
		w.mu.Lock()
		w.latencies[kind] = max(w.latencies[kind], time.Since(began))
		w.mu.Unlock()
	}
}

// A diffClient uses the keys of one shard, over any number of connections.
type diffClient struct {
	*diffWorkload
	name   string
	number int // among those of its kind
	shard  int
	rng    *rand.Rand
}

func (c diffClient) openAny() diffConn { return c.open(c.shard, pick(c.rng, diffProtocols...)) }

// ownKey stores a key for this client alone.
func (c diffClient) ownKey(name, value string) string {
	key := c.key(c.shard, c.name+name)
	c.askOnce(c.open(c.shard, diffText), classicRequest("set", key, value, false))
	return key
}

func (c diffClient) askOnce(conn diffConn, requests string) {
	defer conn.Close()
	c.askOn(conn, requests)
}

func (c diffClient) askOn(conn diffConn, requests string) {
	replies, err := conn.exchange(requests)
	c.record(c.name, replies, err)
}

func (c diffClient) sendOnce(conn diffConn, requests string) {
	conn.write(requests)
	conn.Close()
	c.awaitArrival()
}

// increment returns a quiet increment of the counter on the client's shard.
func (c diffClient) increment(conn diffConn, counters []*hotCounter) string {
	counter := counters[c.shard]
	counter.increments.Add(1)
	return conn.encode("incr", counter.key, "", true)
}

// pause spreads so many steps over workloadTime, in bursts.
func (c diffClient) pause(steps int) {
	const burst = 50
	if c.rng.IntN(burst) == 0 {
		time.Sleep(upTo(c.rng, 2*burst*workloadTime/time.Duration(steps)))
	}
}

// countViews connects for each increment.
func (c diffClient) countViews() {
	const steps = 400
	for range steps {
		conn := c.openAny()
		c.sendOnce(conn, c.increment(conn, pick(c.rng, c.views, c.views, c.pages)))
		c.pause(steps)
	}
}

// appendLog connects for each append, and never reads.
func (c diffClient) appendLog() {
	const steps = 500
	key := c.ownKey("", "start")
	for i := range steps {
		conn := c.openAny()
		c.sendOnce(conn, conn.encode("append", key, fmt.Sprint(" ", i), true))
		c.pause(steps)
	}
}

// runChain spreads requests for a few keys over lasting and new connections. Two keys get only appends, and so show the
// order of all. The third gets any write, and is soon replaced, so that a later write hides no mistake.
func (c diffClient) runChain() {
	const steps = 300
	var lasting []diffConn
	for range 4 {
		lasting = append(lasting, c.openAny())
	}
	logs, register := []string{c.ownKey("a", "start"), c.ownKey("b", "start")}, ""
	for i := range steps {
		if i%8 == 0 {
			register = c.key(c.shard, fmt.Sprint(c.name, "register", i))
		}
		write := func(conn diffConn, quiet bool) string {
			if c.rng.IntN(3) == 0 {
				return conn.encode(pick(c.rng, "set", "add", "append", "delete"), register, fmt.Sprint(i, "."), quiet)
			}
			return conn.encode("append", pick(c.rng, logs...), fmt.Sprint(" ", i), quiet)
		}
		conn, isNew := pick(c.rng, lasting...), c.rng.IntN(2) == 0
		if isNew {
			conn = c.openAny()
		}
		var requests string
		for range pick(c.rng, 0, 0, 0, 1, 3) {
			requests += write(conn, true)
		}
		switch kind := c.rng.IntN(20); {
		case kind == 0:
			c.askOn(conn, requests+conn.encode("get", pick(c.rng, logs[0], logs[1], register), "", c.rng.IntN(2) == 0))
		case kind == 1:
			c.askOn(conn, requests+write(conn, false))
		case kind < 5 && isNew:
			conn.write(requests + write(conn, false))
		case kind < 8:
			conn.write(requests + c.increment(conn, c.views) + write(conn, true))
		default:
			conn.write(requests + write(conn, true))
		}
		if isNew {
			conn.Close()
		}
		c.awaitArrival()
		c.pause(steps)
	}
	for _, conn := range lasting {
		c.askOnce(conn, "")
	}
}

// sendBacklog sends many quiet writes to two keys at once, over several connections, and closes them. Only one of
// them appends. Its protocol reports no failure, which would reset the closed connection.
func (c diffClient) sendBacklog() {
	counter, log := c.ownKey("counter", "0"), c.ownKey("log", "start")
	time.Sleep(upTo(c.rng, workloadTime/2))
	for i := range 4 {
		conn := c.openAny()
		var requests strings.Builder
		for n := range pick(c.rng, 300, 3000) {
			requests.WriteString(conn.encode("incr", counter, "", true))
			if i == 0 && n%3 == 0 {
				requests.WriteString(conn.encode("append", log, fmt.Sprint(" ", n), true))
			}
		}
		c.sendOnce(conn, requests.String())
	}
}

// A readingHabit is how a client treats the replies to its pipeline.
type readingHabit struct {
	name      string
	halfClose time.Duration // when it ends its input, if at all
	delay     time.Duration // from then until its first read
	rate      int           // bytes per second; 0: it never reads
}

var lateHalfCloses = []readingHabit{
	{"slowly after a late half-close", 400 * time.Millisecond, 0, 2 << 20},
	{"late after a late half-close", 1200 * time.Millisecond, lateness / 2, 100 << 20},
}

var readingHabits = slices.Concat(lateHalfCloses, []readingHabit{
	{"late", 0, lateness, 100 << 20},
	{"slowly", 0, 0, 2 << 20},
	{"late after a half-close", time.Microsecond, lateness, 100 << 20},
	{"never", 0, lateness, 0},
})

// readSlowly pipelines large gets and quiet writes. Without the proxy, the writes behind a reply that is never read are
// never executed, so those must have no effect.
func (c diffClient) readSlowly() {
	habit := readingHabits[c.number%len(readingHabits)]
	key := c.ownKey("", "start")
	time.Sleep(upTo(c.rng, workloadTime/4))
	conn := c.openAny()
	requests := conn.encode("append", key, " first", true) + c.increment(conn, c.pages)
	limit, sizes := 200_000, 2
	if c.number >= len(readingHabits) {
		limit, sizes = 2_200_000, 3 // more than the proxy collects for one client, but all together fit into its memory
	}
	for size := 0; size < limit; {
		i := c.rng.IntN(sizes)
		size += largeSizes[i]
		requests += conn.encode("get", c.large[c.shard][i], "", c.rng.IntN(2) == 0)
		switch kind := c.rng.IntN(3); {
		case habit.rate == 0:
			requests += conn.encode("add", c.pages[c.shard].key, "0", true)
		case kind == 0:
			requests += c.increment(conn, c.pages)
		case kind == 1:
			requests += conn.encode("append", key, fmt.Sprint(" ", size), true) + conn.encode("get", key, "", false)
		}
	}
	c.readAs(habit, conn, requests)
}

// download only gets large values, so nobody waits for it, and its last requests are unanswered when it half-closes.
func (c diffClient) download() {
	time.Sleep(upTo(c.rng, workloadTime/4))
	conn := c.openAny()
	get := conn.encode("get", c.large[c.shard][len(largeSizes)-1], "", false)
	conn.write(strings.Repeat(get, 3))
	time.Sleep(100 * time.Millisecond) // so that the proxy has yet to send the next request
	c.readAs(lateHalfCloses[c.number], conn, get)
}

// joinCrowd asks for the largest value. Few of the crowd ever read it, which saves time.
func (c diffClient) joinCrowd() {
	habit := readingHabits[len(readingHabits)-1]
	if c.number%50 == 0 {
		habit = pick(c.rng, readingHabits...)
	}
	time.Sleep(workloadTime/4 + upTo(c.rng, 100*time.Millisecond))
	conn := c.open(c.shard, diffText) // each protocol has a pool of its own
	c.readAs(habit, conn, conn.encode("get", c.large[c.shard][len(largeSizes)-1], "", false))
}

func (c diffClient) readAs(habit readingHabit, conn diffConn, requests string) {
	defer conn.Close()
	conn.write(requests + conn.noop)
	if habit.rate > 0 {
		conn.replies = bufio.NewReaderSize(pacedReader{conn, habit.rate}, 32<<10)
	}
	if habit.halfClose > time.Millisecond {
		conn.replies.Peek(1) // A client that half-closes after a long wait for any reply has given up.
	}
	if habit.halfClose > 0 {
		time.Sleep(habit.halfClose)
		conn.closeWrite()
	}
	time.Sleep(habit.delay)
	if habit.rate == 0 {
		return
	}
	replies, err := conn.readReplies()
	c.record(fmt.Sprintf("%s (%s, reads %s)", c.name, conn.name, habit.name), replies, err)
}

// readCatalog reads 30,000 keys with one get, of which few exist. Its connection must then still follow the quiet
// writes of others, and lead them.
func (c diffClient) readCatalog() {
	var get strings.Builder
	get.WriteString("get")
	for i := range 30_000 {
		if i%5000 == 4999 {
			get.WriteString(" " + c.ownKey(fmt.Sprint("item", i), fmt.Sprint(i)))
		} else {
			fmt.Fprintf(&get, " product:%032d", i)
		}
	}
	key := c.ownKey("", "start")
	conn := c.open(c.shard, diffText)
	c.askOn(conn, get.String()+"\r\n")
	for i := range 20 {
		other := c.openAny()
		c.sendOnce(other, other.encode("append", key, fmt.Sprint(" other", i), true))
		conn.write(conn.encode("append", key, fmt.Sprint(" own", i), true))
		c.awaitArrival()
	}
	c.askOnce(conn, conn.encode("get", key, "", false))
}

// logOut deletes a session, which a client that reads late has stored behind large gets. A server reads that write only
// after the delete, so the results differ: the proxy has read it before, and must keep that order.
func (c diffClient) logOut() {
	key := c.keyOn(c.shard, c.name)
	time.Sleep(upTo(c.rng, workloadTime/2))
	page, logout := c.openAny(), c.openAny()
	gets := strings.Repeat(page.encode("get", pick(c.rng, c.large[c.shard][1:]...), "", false), pick(c.rng, 1, 3))
	page.write(gets + page.encode("set", key, "old", true) + page.noop)
	time.Sleep(upTo(c.rng, 300*time.Millisecond))
	c.awaitArrival()
	_, err := logout.exchange(logout.encode("delete", key, "", false))
	logout.Close()
	c.record(c.name, nil, err)
	time.Sleep(lateness)
	_, err = page.readReplies()
	page.Close()
	c.record(c.name, nil, err)
	if c.via != nil && c.valueOf(c.leaders[c.shard], key) != "" {
		c.t.Errorf("%v: the quiet set of a slow reader has undone the delete of %s", c.now(), key)
	}
}
