package shardsim

import (
	"fmt"
	"log/slog"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/watch"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

// A group is a Raft group.
type group struct {
	*host
	shard int
	id    uint64

	// What it has committed:
	log     []record
	nextID  uint64
	catalog *shard.Catalog // or nil
	slots   int

	term, deposed *term // deposed may be nil
	terms         int
}

// A record is one of the log, with what a watcher sees of it.
type record struct {
	watch.Event
	data []byte
}

// A term is one leader. It is the store.Log of its Table, and its shard.Engine.
type term struct {
	*group
	store.Counter // for the methods that do nothing
	table         *table
	leader        *shard.Leader
	deadline      time.Duration
	ended         bool

	position, skip, unusedID uint64
	open                     []record
	waiters                  []func()
}

func (g *group) restart() {
	g.elect()
	g.deposed.end()
	if g.terms == 1 && g.shard == 0 {
		g.operate()
	}
	if g.terms == 1 && g.chance(2) {
		g.unsettle()
	}
}

// unsettle changes the leader from time to time.
func (g *group) unsettle() {
	g.after(g.about(g.Calm/3), func() {
		if !g.calm() {
			g.elect()
			g.unsettle()
		}
	})
}

// elect replaces the leader. The former one learns of it later.
func (g *group) elect() {
	g.deposed.end()
	if old := g.term; old != nil {
		if g.chance(2) {
			old.commit()
		} else if len(old.open) > 0 {
			g.counts["round lost"]++
		}
		g.deposed = old
		g.after(g.about(wait/3), old.end)
	}
	t := &term{group: g, unusedID: g.nextID}
	g.term, t.table = t, loadTable(g.log, t, g.chance(2))
	t.position = t.table.Position()
	t.table.Restart(0, t.position)
	t.table.Observe(t.observe)
	g.terms++
	t.leader = shard.NewLeader(shard.Config{
		Shard: g.shard, Group: g.id, Name: fmt.Sprint(g.terms), Table: t.table.Table, Engine: t,
		Confirm: t.confirm, Send: t.call, Announce: g.announce, Capture: t.capture,
		ReachesAll: func() bool { return false }, // the checks treat both kinds of refusal alike
		Now:        g.world.Now, Wake: func() { g.after(0, t.advance) }, Wait: wait * g.slowdown(), Logger: slog.New(slog.DiscardHandler),
		BatchBytes: 48 * int(g.slowdown()),
	})
	g.after(0, t.advance)
}

func (g *group) stop() {
	g.deposed.end()
	g.term.end()
}

func (t *term) end() {
	if t != nil && !t.ended {
		t.ended = true
		t.leader.Stop()
		t.table.free()
	}
}

func (t *term) advance() {
	if now := t.world.Now(); !t.ended {
		if deadline := t.leader.Advance(); deadline < t.deadline || t.deadline <= now {
			t.deadline = deadline
			t.after(deadline-now, t.advance)
		}
	}
}

// reached returns the leader that a message reaches.
func (g *group) reached() *term {
	if g.chance(300) {
		g.elect()
	}
	if g.deposed != nil && !g.deposed.ended && g.chance(8) {
		return g.deposed
	}
	return g.term
}

// confirm implements shard.Config.Confirm.
func (t *term) confirm(done func()) {
	if t.waiters = append(t.waiters, done); len(t.waiters) > 1 {
		return
	}
	t.after(t.about(roundTime), func() {
		if t.term == t && len(t.open) > 0 && t.chance(100) {
			t.elect()
		}
		if t.term != t {
			return
		}
		waiters := t.waiters
		t.waiters = nil
		t.commit()
		for _, done := range waiters {
			done()
		}
	})
}

func (t *term) commit() {
	t.log, t.nextID, t.open = append(t.log, t.open...), t.unusedID, nil
}

// announce implements shard.Config.Announce. Clients also learn a catalog with each answer.
func (g *group) announce(data []byte) {
	catalog, err := shard.ParseCatalog(data)
	if err != nil {
		panic(err)
	}
	if g.shard == 0 && g.catalog != nil && catalog.Moved != g.catalog.Moved {
		g.counts["move"]++
		g.note("has committed the move")
	}
	if g.catalog = catalog; g.Lesson != Stress {
		g.slots = catalog.Slots(g.shard).Len()
	}
}

// call implements shard.Config.Send.
func (t *term) call(to shard.Shard, message []byte, done func([]byte)) {
	t.exchange(to, message, func() bool { return t.ended }, done)
}

// exchange repeats a message until it has a reply, or for the time that a channel waits for a leader.
func (r *run) exchange(to shard.Shard, message []byte, stopped func() bool, done func([]byte)) {
	from, g, giveUp, over, kind := r.current, r.groups[to.ID], r.world.Now()+wait, false, shard.KindOf(message)
	finish := func(reply []byte) {
		if !over {
			over = true
			done(reply)
		}
	}
	handle := func() {
		if g.id != to.Group {
			return
		}
		t := g.reached()
		reply := t.leader.Handle(message)
		answer := func() { r.send(from, "REPLY", func() { finish(reply) }) }
		t.confirm(answer)
	}
	var attempt func()
	attempt = func() {
		if over || stopped() || r.world.Now() >= giveUp || r.chance(150) {
			finish(nil)
			return
		}
		r.send(g.host, kind, handle)
		from.after(resend, attempt)
		if r.chance(20) { // a copy on a channel that was given up
			from.after(r.about(8*roundTime), func() { r.send(g.host, kind, handle) })
		}
	}
	attempt()
}

// Execute implements shard.Engine. The channel waits for a round, and repeats a request that must wait.
func (t *term) Execute(req *store.Request, res *store.Result, ticket *backend.Ticket) bool {
	if t.table.Execute(req, t.Present(), res); res.Status == store.Held && ticket != nil && ticket.Impatient {
		res.Status = store.TimedOut
	}
	return true
}

// Now implements shard.Engine.
func (t *term) Present() int64 {
	skew := t.skew * time.Duration((t.shard+1)%t.Shards)
	return 1000 + (t.world.Now() + skew).Milliseconds()
}

// Reserve implements store.Log.
func (t *term) Reserve(int, int) (store.Reservation, store.Status) {
	if t.chance(40) {
		return store.Reservation{}, store.LogBusy
	}
	return store.Reservation{}, store.OK
}

// NextID implements store.Log.
func (t *term) NextID(room store.Reservation) (uint64, store.Reservation) {
	t.unusedID++
	return t.unusedID - 1, room
}

// Append implements store.Log.
func (t *term) Append(_ store.Reservation, r *store.Record) uint64 {
	t.position = max(t.position, t.skip) + 1
	t.open = append(t.open, record{watch.Event{Position: t.position}, r.AppendTo(make([]byte, 0, r.Size()))})
	return t.position
}

// Skip is that of replica.Rounds.
func (t *term) Skip(position, nextID uint64) {
	t.skip, t.unusedID = max(t.skip, position), max(t.unusedID, nextID)
}

// UnusedID is that of replica.Rounds.
func (t *term) UnusedID() uint64 { return t.unusedID }
