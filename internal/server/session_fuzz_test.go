package server

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

// A session says the same whatever happens around it: here its input comes in
// random pieces, its output is taken in random pieces, the log is behind, and
// any request may have to wait. The reference takes one line after the other.

// weather is an Executor over a Table of its own, and all that a session is
// exposed to. Without randomness nothing ever waits.
type weather struct {
	wakes []func() // for when due is stable

	Executor // what is not below is never asked for
	table    *store.Table
	session  *Session
	random   *rand.Rand
	scarce   bool // any request may be refused
	crowded  bool // others hold the whole budget: every buffer has to be waited for
	lying    bool // broken: it says that all is stable

	pool *sessionPool // that the session shares, or nil

	stable  uint64
	due     uint64 // the position that wakes the session
	pending func() // completes the request that waits, or nil
	effects []effect
}

// An effect says that output from start on rests on position.
type effect struct{ start, position uint64 }

func (w *weather) Now() int64 { return 1_000_000 }

func (w *weather) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	if t != nil && w.random != nil && w.random.IntN(8) == 0 {
		if w.pending = t.Complete; w.random.IntN(2) == 0 {
			res.Status = store.LogBusy // it has not happened
		} else {
			w.Execute(req, res, nil) // it has, and is answered later
		}
		return false
	}
	if w.scarce && w.random.IntN(4) == 0 {
		refusals := []store.Status{store.NoMemory, store.NoDisk, store.LogFailed, store.TimedOut}
		res.Outcome, res.Position = store.Outcome{Status: refusals[w.random.IntN(len(refusals))]}, 0
	} else if c := req.Lock; c != nil {
		c.Waits = t != nil && w.random != nil && w.random.IntN(2) == 0
		if c.Answer = (lock.Decision{Number: 7, TTL: c.TTL}); c.Waits {
			w.pending = t.Complete
			return false
		}
		res.Status, res.Position = store.OK, 0
	} else if w.table.Execute(req, w.Now(), res); res.Status == store.Held {
		res.Status, res.Holder = store.TimedOut, nil
	}
	w.effects = append(w.effects, effect{w.session.out.base + uint64(len(w.session.out.buf)), res.Position})
	return true
}

func (*weather) Locks(string) ([]lock.Held, uint64) { return nil, 0 }

func (w *weather) Prepared() ([]store.Holding, uint64) {
	all, position := w.table.Prepared()
	slices.SortFunc(all, func(a, b store.Holding) int { return cmp.Compare(a.Position, b.Position) })
	return all, position
}

// Abandon comes too late: the condition has just become true.
func (w *weather) Abandon(*backend.Ticket) {
	if w.pending != nil {
		w.pending()
		w.pending = nil
	}
}

func (w *weather) Stable() uint64 {
	if w.random == nil || w.lying {
		return math.MaxUint64
	}
	return w.stable
}

func (w *weather) WhenStable(position uint64, wake func()) {
	w.due = max(w.due, position)
	w.wakes = append(w.wakes, wake)
}

// change lets some of what is awaited happen, or not.
func (w *weather) change() {
	switch {
	case w.random == nil:
	case w.random.IntN(4) == 0:
		w.stable += w.random.Uint64N(4)
		for ; w.stable >= w.due && len(w.wakes) > 0; w.wakes = w.wakes[1:] {
			w.wakes[0]()
		}
	case w.random.IntN(4) == 0:
		w.Abandon(nil)
	}
}

// sharePool ends a turn and begins the next, as a loop does.
func (w *weather) sharePool(m *idleState) error {
	s := w.session
	w.pool.clear(s)
	if s.report(true); s.atRest() {
		w.pool.park(s, m)
		if err := checkParked(s); err != nil {
			return err
		}
		w.session = w.pool.resume(m, new(client), func() {})
	}
	w.pool.lend(w.session)
	return nil
}

// piece returns how many of n bytes move at a time.
func (w *weather) piece(n int) int {
	if w.random == nil {
		return n
	}
	switch w.random.IntN(8) {
	case 0:
		return 0
	case 1, 2:
		return n
	}
	return w.random.IntN(n + 1)
}

// checkSent returns an error if output up to end rests on what a crash takes back.
func (w *weather) checkSent(end int) error {
	for ; len(w.effects) > 0 && w.effects[0].start < uint64(end); w.effects = w.effects[1:] {
		if e := w.effects[0]; w.random != nil && e.position > w.stable {
			return fmt.Errorf("byte %d rests on position %d and was sent when %d was stable", e.start, e.position, w.stable)
		}
	}
	return nil
}

// give passes some of in to the session, which wants it, and returns the rest.
func (w *weather) give(in string) (rest string) {
	if in == "" {
		w.session.EOF()
	}
	room := w.session.Room()
	if line := strings.IndexByte(in, '\n') + 1; line > 0 && (w.random == nil || w.random.IntN(4) == 0) {
		room = room[:min(len(room), line)]
	} else {
		room = room[:w.piece(len(room))]
	}
	n := copy(room, in)
	w.session.Received(n)
	return in[n:]
}

// answers returns what a session says to in. Its buffers have limit bytes.
func (w *weather) answers(d wire.Dialect, in string, limit int64) (string, error) {
	arena := store.NewArena(64<<20, 1<<17)
	defer arena.Close()
	w.table = store.New(store.Options{Log: store.NewCounter(0), Arena: arena, MaxItemSize: 1 << 17, Mailboxes: new(lock.Options)})
	e := &env{Config: testConfig(w)}
	e.MaxItemSize, e.Buffers = 1<<17, admission.NewBudget(limit)
	arena.ChargeRetained(e.Buffers.Retain)
	if w.crowded {
		e.Buffers.Force(limit)
	}
	others := e.Buffers.Used()
	s := newSession(d, e, func() {})
	w.session = s
	m := idleState{dialect: d}
	if w.random != nil && w.random.IntN(2) == 0 {
		w.pool = &sessionPool{env: e}
	}
	var said []byte
	for still, left := 0, len(in); still < 10_000; still++ {
		want := s.Step()
		var out []byte
		s.out.pieces(maxPiece, func(b []byte) { out = append(out, b...) })
		out = out[:w.piece(len(out))]
		said = append(said, out...)
		s.Sent(len(out))
		if err := w.checkSent(int(s.out.base) + s.out.taken); err != nil {
			return "", err
		}
		if err := checkHolders(s); err != nil {
			return "", err
		}
		switch {
		case want == WantClose:
			s.Close()
			if w.pool != nil {
				w.pool.close()
			}
			if lent := e.Buffers.Used() - others; lent != 0 {
				return "", fmt.Errorf("%d bytes of buffers are lent to nobody", lent)
			}
			return string(said), nil
		case want == WantInput:
			in = w.give(in)
		case want == WantFlush && s.Stuck() && w.due <= w.stable:
			return "", errors.New("output waits, and nobody will wake the session")
		}
		if len(out) > 0 || len(in) < left || want == WantTurn {
			still, left = 0, len(in)
		}
		w.change()
		if w.pool != nil {
			if err := w.sharePool(&m); err != nil {
				return "", err
			}
		}
	}
	return "", errors.New("it goes round, and nothing moves")
}

// checkWeather compares a run through random weather with the reference.
func checkWeather(d wire.Dialect, in string, seed uint64) error {
	want, err1 := new(weather).answers(d, in, 64<<20)
	random := rand.New(rand.NewPCG(seed, 1))
	got, err2 := (&weather{random: random, crowded: seed&2 != 0}).answers(d, in, 64<<20)
	// With little memory and refusals the answers differ, but it comes to its end.
	_, err3 := (&weather{random: random, scarce: true}).answers(d, in, int64(seed%(1<<18)))
	if got != want && err1 == nil && err2 == nil {
		err2 = fmt.Errorf("got\n%.2000q, want\n%.2000q", got, want)
	}
	return errors.Join(err1, err2, err3)
}

// forms are requests: %[1]s and %[2]s are keys, %[3]s a value of %[4]d bytes.
var forms = map[wire.Dialect][]string{
	wire.Weensy: {
		"get %[1]s", "delete %[1]s", "exch %[1]s %[2]s", "set %[1]s %[4]d\r\n%[3]s", "cas %[1]s 1 %[4]d\r\n7%[3]s", "bad", "",
		"begin", "begin", "begin", "commit", "abort", "prepare %[1]s%[4]d", "commit %[1]s%[4]d", "abort %[1]s%[4]d", "prepared", "lock %[1]s 9 9",
	},
	wire.Memcache: {
		"get %[1]s", "gets %[1]s %[2]s a b c d a b", "gat 9 %[1]s %[2]s", "delete %[1]s noreply", "exch %[1]s %[2]s", "incr %[1]s 1", "bad",
		"set %[1]s 0 0 %[4]d\r\n%[3]s", "set %[1]s 1 0 %[4]d noreply\r\n%[3]s", "append %[1]s 0 0 %[4]d\r\n%[3]s", "set %[1]s 0 0 1\r\n22",
		"mg %[1]s v k c q Oab", "mg %[1]s N30 t", "ms %[1]s %[4]d q\r\n%[3]s", "md %[1]s q", "ma %[1]s N0 J5 v", "mn", "touch %[1]s 0",
		"begin", "begin", "begin", "begin", "commit", "commit", "abort", "prepare %[1]s%[4]d", "commit %[1]s%[4]d", "abort %[1]s%[4]d", "prepared", "lock %[1]s 9 9",
	},
}

// someRequests returns a stream, some of whose replies are larger than highWater.
func someRequests(d wire.Dialect, random *rand.Rand) string {
	var in strings.Builder
	digits := []byte("7") // of any size, and no part is like another
	for i := 1; len(digits) < 140000; i++ {
		digits = strconv.AppendInt(digits, int64(i), 10)
	}
	for range 1 + random.IntN(100) {
		form := forms[d][random.IntN(len(forms[d]))]
		key1, key2 := string(rune('a'+random.IntN(6))), string(rune('a'+random.IntN(6)))
		size := []int{0, 1, 2, 300, 3000, 40000, 140000}[random.IntN(7)]
		// The last index lets a form leave others out.
		fmt.Fprintf(&in, form+"%[5]s\r\n", key1, key2, digits[:size], size, "")
	}
	return in.String()
}

func TestSessionInAnyWeather(t *testing.T) {
	testutil.Sequential(t)
	first := testutil.Seed(t)
	for seed := first; seed != first+testutil.Pick[uint64](60, 200); seed++ {
		d := wire.Dialect(seed % 2)
		if err := checkWeather(d, someRequests(d, rand.New(rand.NewPCG(seed, 0))), seed); err != nil {
			t.Fatalf("seed %d, %v: %v", seed, d, err)
		}
	}
}

// lateLog is a slowLog that reports a lack of room later, through the ticket.
type lateLog struct{ *slowLog }

func (l lateLog) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	if l.slowLog.Execute(req, res, t); res.Status != store.NoRoom {
		return true
	}
	l.waiting = append(l.waiting, t)
	return false
}

// A get that found no room behind other replies is retried, even if those are sent before the result arrives.
func TestLateResultWithoutRoom(t *testing.T) {
	l := lateLog{newSlowLog()}
	l.sync(1)
	e := &env{Config: testConfig(l)}
	e.Buffers.Force(e.Buffers.Limit() / 2) // no optional buffers
	s := newSession(wire.Memcache, e, func() {})
	defer s.Close()
	value := strings.Repeat("v", 900)
	reply := "VALUE k 0 900\r\n" + value + "\r\nEND\r\n"
	if got := drive(s, "set k 0 0 900 noreply\r\n"+value+"\r\nget k\r\nget k\r\n"); got != reply {
		t.Fatalf("before the second result: %.60q", got)
	}
	if l.grant(); drive(s, "") != reply {
		t.Error("the second get did not return the value")
	}
}

// TestLyingWeatherIsNoticed is the broken variant: a log that says too early
// that it is stable.
func TestLyingWeatherIsNoticed(t *testing.T) {
	w := &weather{lying: true, random: rand.New(rand.NewPCG(1, 1))}
	if said, err := w.answers(wire.Memcache, strings.Repeat("set a 0 0 1\r\nx\r\n", 100), 1<<20); err == nil {
		t.Errorf("%q was sent, and that was not noticed", said)
	}
}

func FuzzSession(f *testing.F) {
	f.Add("set a 1\r\nxget a\r\ncas a 1 1\r\nxydelete a\r\nexch a b\r\n", uint64(1), uint8(wire.Weensy))
	f.Add("set a 0 0 1\r\n1\r\ngets a b a\r\nincr a 2 noreply\r\nmg a v k\r\nms b 0 q\r\n\r\nmn\r\nquit\r\n", uint64(2), uint8(wire.Memcache))
	f.Add("begin\r\nset a 1\r\nxget a\r\nexch a b\r\ncommit\r\nget a\r\nbegin\r\nset a 1\r\nyget a\r\ncommit\r\n", uint64(3), uint8(wire.Weensy))
	f.Add("begin\r\nms YQ== 1 b\r\nx\r\ngets a b a\r\nma n N0 J5 v\r\ncommit\r\nbegin\r\nget a q\r\nquit\r\n", uint64(4), uint8(wire.Memcache))
	f.Add("begin\r\nset a 1\r\nxget b\r\nprepare t\r\nprepared\r\nget a\r\nbegin\r\nget b\r\ncommit\r\ncommit t\r\nget a\r\nabort t\r\n", uint64(5), uint8(wire.Weensy))
	f.Fuzz(func(t *testing.T, in string, seed uint64, d uint8) {
		for _, word := range []string{"stats", "lru_crawler", "cache_memlimit", "snapshot", "backup"} {
			if strings.Contains(in, word) {
				t.Skip("these are about more than the requests")
			}
		}
		if err := checkWeather(wire.Dialect(d%2), in, seed); err != nil {
			t.Fatal(err)
		}
	})
}
