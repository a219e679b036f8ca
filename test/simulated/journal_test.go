package simulated

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A journal is the workload of the archive's tests, with all that its clients have seen.
type journal struct {
	load *load

	singleKeys atomic.Bool // no transactions, which would hide the other dependencies between shards
	paused     atomic.Bool
	active     atomic.Int64 // writers that have not paused

	mu          sync.Mutex // guards the rest
	chapters    []*chapter
	flushes     []*flush
	checkpoints []checkpoint
}

// A chapter is a few writes of one client, one after another, to keys that no other chapter has. A write with
// an unknown outcome is the last.
type chapter struct {
	name   string
	writes []*write
}

// The keys of a cell share a slot, so its writes are ordered even across moves. The last cell is a mailbox.
const (
	cells       = 4
	mailboxCell = cells - 1
	keysPerCell = 2

	journalPrefix = "{journal"
	chapterLength = 10
)

// A span is the duration of a request.
type span struct {
	call    time.Duration
	decided time.Duration // it had no effect before; later than call for a prepared transaction
	ack     time.Duration // never if the outcome is unknown
}

type write struct {
	span
	changes []change
}

// A change stores an entry, or with the zero entry removes one. The key of a message is its body.
type change struct {
	cell int
	key  string
	entry
}

// An entry is an item or a message.
type entry struct {
	value  string
	flags  uint32
	expiry int64 // Unix ms, or 0
}

type flush struct {
	span
	over    time.Duration // it has had no effect since
	delayed bool          // each shard performs it by itself
}

// A checkpoint is a reply to "position".
type checkpoint struct {
	span
	position uint64
}

func (j *journal) begin() span {
	now := j.load.now()
	return span{now, now, never}
}

func (j *journal) update(change func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	change()
}

// A writer is the client of one machine.
type writer struct {
	*journal
	user    *textUser
	rng     *rand.Rand
	chapter *chapter         // nil if the next write begins one
	items   map[string]entry // of the chapter, regardless of flushes and expiry
	letters []string         // in its mailbox
}

// startWriters gives each shard three writers.
func (j *journal) startWriters(m *machine, rng *rand.Rand) {
	for range 3 / j.load.voters {
		w := &writer{journal: j, user: newTextUser(j.load, m), rng: fork(rng)}
		j.load.running.Go(func() { w.run(m.life, m.name+"/journal") })
	}
}

func (w *writer) run(ctx context.Context, name string) {
	defer w.user.close()
	for ; ctx.Err() == nil; w.rest() {
		w.active.Add(1)
		if w.paused.Load() {
			w.chapter = nil
		} else {
			action, err := w.act()
			w.load.report(name, action, err)
		}
		w.active.Add(-1)
	}
}

func (w *writer) rest() {
	if b := w.load.burst.Load(); time.Now().After(b.end) {
		select {
		case <-b.next:
		case <-time.After(upTo(w.rng, 250*time.Millisecond)):
		}
	}
	time.Sleep(upTo(w.rng, 2*w.load.round+20*time.Millisecond))
}

func (w *writer) beginChapter() {
	w.chapter = &chapter{name: w.load.unique("journal")}
	w.items, w.letters = map[string]entry{}, nil
	w.update(func() { w.chapters = append(w.chapters, w.chapter) })
}

func (w *writer) act() (name string, err error) {
	if w.chapter == nil || len(w.chapter.writes) == chapterLength {
		w.beginChapter()
	}
	c := w.newItem(w.rng.IntN(mailboxCell))
	old, exists := w.items[c.key]
	together := !w.singleKeys.Load()
	switch n := w.rng.IntN(20); {
	case n < 2:
		return "position", w.checkpoint(w.user)
	case n < 6 && together:
		requests, changes := w.transaction()
		return "transaction", w.perform(requests+"commit\r\n", "COMMITTED", "ABORTED", changes...)
	case n < 7 && together:
		return "prepared transaction", w.inTwoPhases()
	case n == 7, n == 8:
		return "message", w.useMailbox()
	case n < 12 && exists:
		c.entry = entry{}
		return "delete", w.perform(c.request(), "DELETED", "NOT_FOUND", c)
	case n < 16 && exists:
		c.value, c.flags = old.value, old.flags
		return "touch", w.perform(fmt.Sprintf("touch %s %d\r\n", c.key, c.expiry/1000), "TOUCHED", "NOT_FOUND", c)
	}
	return "set", w.perform(c.request(), "STORED", "NOT_STORED", c)
}

// newItem returns a change with a new value. Its expiry is absolute, so it depends on no server's clock.
func (w *writer) newItem(cell int) change {
	key := fmt.Sprintf("{%s.%d}%d", w.chapter.name, cell, w.rng.IntN(keysPerCell))
	now := time.Now().Unix()
	expiry := pick(w.rng, 0, 0, now+1+w.rng.Int64N(5), now+1e7+w.rng.Int64N(1e6))
	return change{cell, key, entry{w.load.unique("v"), w.rng.Uint32(), 1000 * expiry}}
}

func (c change) request() string {
	if c.value == "" {
		return "delete " + c.key + "\r\n"
	}
	return fmt.Sprintf("set %s %d %d %d\r\n%s\r\n", c.key, c.flags, c.expiry/1000, len(c.value), c.value)
}

// transaction returns one without its last line.
func (w *writer) transaction() (requests string, changes []change) {
	requests = "begin\r\n"
	for _, cell := range w.rng.Perm(mailboxCell)[w.rng.IntN(2):] {
		c := w.newItem(cell)
		if _, exists := w.items[c.key]; exists && w.rng.IntN(4) == 0 {
			c.entry = entry{}
		}
		requests += c.request()
		changes = append(changes, c)
	}
	return requests, changes
}

func (w *writer) perform(request, success, denial string, changes ...change) error {
	s := w.begin()
	done, err := w.user.confirm(request, success, denial)
	if done || err != nil {
		w.record(s, err, changes)
	}
	return err
}

// record adds a write that has just ended, unless it was refused.
func (w *writer) record(s span, err error, changes []change) {
	if outcomeOf(err) == refused {
		return
	}
	if err == nil {
		s.ack = w.load.now()
	}
	w.update(func() { w.chapter.writes = append(w.chapter.writes, &write{s, changes}) })
	for _, c := range changes {
		switch {
		case c.cell == mailboxCell && c.value == "":
			w.letters = w.letters[1:]
		case c.cell == mailboxCell:
			w.letters = append(w.letters, c.key)
		case c.value == "":
			delete(w.items, c.key)
		default:
			w.items[c.key] = c.entry
		}
	}
	if err != nil {
		w.chapter = nil
	}
}

func (w *writer) inTwoPhases() error {
	name, s := w.load.unique("prepared"), w.begin()
	requests, changes := w.transaction()
	prepared, err := w.user.confirm(requests+"prepare "+name+"\r\n", "PREPARED", "ABORTED")
	time.Sleep(upTo(w.rng, 200*time.Millisecond))
	if !prepared || w.rng.IntN(4) == 0 {
		return cmp.Or(w.load.resolve("abort "+name, "OK", w.rng), err)
	}
	s.decided = w.load.now()
	err = w.load.resolve("commit "+name, "COMMITTED", w.rng)
	w.record(s, err, changes)
	return err
}

func (w *writer) useMailbox() error {
	box := w.chapter.name
	if len(w.letters) > 0 && w.rng.IntN(2) == 0 {
		first := w.letters[0]
		return w.perform("recv "+box+" 1\r\n", first, "EMPTY", change{cell: mailboxCell, key: first})
	}
	body := w.load.unique(bodyPrefix)
	request := fmt.Sprintf("send %s %d\r\n%s\r\n", box, len(body), body)
	return w.perform(request, "SENT", "FULL", change{mailboxCell, body, entry{value: box}})
}

func (u *textUser) position() (position uint64, err error) {
	lines, err := u.maintain("position\r\n", "POSITION ")
	if err == nil {
		_, err = fmt.Sscanf(lines[0], "POSITION %d", &position)
	}
	return position, err
}

func (j *journal) checkpoint(u *textUser) error {
	s := j.begin()
	position, err := u.position()
	if err == nil {
		s.ack = j.load.now()
		j.update(func() { j.checkpoints = append(j.checkpoints, checkpoint{s, position}) })
	}
	return err
}

func (j *journal) flush(u *textUser) error {
	f := &flush{span: j.begin(), over: never}
	_, err := u.maintain("flush_all\r\n", "OK")
	if err == nil {
		f.ack = j.load.now()
		f.over = f.ack
	}
	if outcomeOf(err) != refused {
		j.update(func() { j.flushes = append(j.flushes, f) })
	}
	return err
}

// flushLater returns when a healthy cluster has performed a delayed flush.
func (j *journal) flushLater(u *textUser) error {
	const delay = 2 * time.Second
	f := &flush{span: j.begin(), delayed: true}
	_, err := u.maintain(fmt.Sprintf("flush_all %.0f\r\n", delay.Seconds()), "OK")
	time.Sleep(delay + resetAfter + time.Second)
	f.ack = j.load.now()
	f.over = f.ack
	j.update(func() { j.flushes = append(j.flushes, f) })
	return err
}

// endFlushes limits how long a flush with an unknown outcome can still wait in a healthy cluster.
func (j *journal) endFlushes() {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, f := range j.flushes {
		f.over = min(f.over, j.load.now()+patience)
	}
}

// undo notes that some keys have lost the writes of a span, all of which are in chapters of their own.
func (j *journal) undo(s span, lost func(key string) bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, c := range j.chapters {
		for _, w := range c.writes {
			if first := w.changes[0]; w.call > s.call && first.cell != mailboxCell && lost(first.key) {
				c.writes = append(c.writes, &write{s, []change{{cell: first.cell, key: first.key}}})
			}
		}
	}
}

// chapterOf returns the name of the chapter that an item or a message belongs to, or "".
func chapterOf(key string, e entry) string {
	if strings.HasPrefix(key, bodyPrefix) {
		return e.value
	}
	if !strings.HasPrefix(key, journalPrefix) {
		return ""
	}
	name, _, _ := strings.Cut(key[1:], ".")
	return name
}
