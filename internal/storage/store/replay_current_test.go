package store_test

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A story is a leader with the snapshot that its history begins with.
type story struct {
	*member
	start    capture
	readings int
}

func newStory(t *testing.T) *story {
	s := &story{member: newMember(t, new([][]byte), 64<<20)}
	s.leads.Store(true)
	s.Restart(0, 0)
	return s
}

func (s *story) read(to *store.Table) error {
	s.readings++
	table := to
	err := table.Load(s.start.image, 2, func(restorers ...func([]byte) error) error { return restorers[0](s.start.block) })
	for position := s.start.image.Position + 1; position <= uint64(s.applied) && err == nil; position++ {
		err = table.Replay(position, (*s.records)[position-1])
	}
	return err
}

// wantCurrent checks that the history is recovered within a memory limit, at a time.
func (s *story) wantCurrent(t *testing.T, memory, now int64) {
	t.Helper()
	got, want := newMember(t, s.records, memory), newMember(t, s.records, 64<<20)
	_, err := got.Table.ReplayCurrent(now, s.read)
	testutil.Must(t, err)
	testutil.Must(t, s.read(want.Table))
	sameState(t, fmt.Sprint("the recovery at position ", s.applied), got, want, want.Clock(now))
}

func (s *story) do(t *testing.T, req store.Request) {
	t.Helper()
	var res store.Result
	if s.Execute(&req, 1, &res); res.Status != store.OK || req.Lock != nil && req.Lock.Answer.Status != lock.OK {
		t.Fatalf("status %d of %+v", res.Status, req)
	}
}

func TestReplayCurrentEqualsReplay(t *testing.T) {
	testutil.Heavy(t)
	s := newStory(t)
	w := &workload{Rand: rand.New(rand.NewPCG(testutil.Seed(t), 2)), wall: 1 << 40}
	for round := range testutil.Pick(30, 100) {
		if round%5 == 4 {
			s.start = s.capture()
		}
		for range 150 {
			w.step(s.member)
		}
		s.wantCurrent(t, 64<<20, 0)
	}
}

// The owner of a request ID is logged apart from its grant or message, and outlives either.
func TestReplayCurrentKeepsAnswers(t *testing.T) {
	s := newStory(t)
	ask := func(now int64, r lock.Request) uint64 {
		r.Owner, r.TTL = lock.OwnerOf("ann"), 1<<30
		c := &store.Coordination{Now: now, Request: r}
		s.do(t, store.Request{Op: store.Coordinate, Lock: c})
		s.wantCurrent(t, 64<<20, 0)
		return c.Answer.Number
	}
	name := []string{"a"}
	ask(0, lock.Request{Op: lock.Lock, Names: []string{"held-throughout"}, ID: "0"})
	fence := ask(0, lock.Request{Op: lock.Lock, Names: name, ID: "1"})
	for now := int64(0); now < 300_000; now += 100_000 { // each round forgets the answers of the one before
		ask(now, lock.Request{Op: lock.Send, Names: name, ID: "2"})
		ask(now, lock.Request{Op: lock.Receive, Names: name})
		ask(now, lock.Request{Op: lock.Unlock, Names: name, Number: fence})
		fence = ask(now, lock.Request{Op: lock.Lock, Names: name, ID: fmt.Sprint(now)})
	}
}

// A note on a message outlasts the answers that were logged with it.
func TestReplayCurrentKeepsNotes(t *testing.T) {
	s := newStory(t)
	ask := func(now int64, r lock.Request) lock.Decision {
		r.Names = []string{"a"}
		c := &store.Coordination{Now: now, Request: r}
		s.do(t, store.Request{Op: store.Coordinate, Lock: c})
		return c.Answer
	}
	ask(0, lock.Request{Op: lock.Send})
	first := ask(0, lock.Request{Op: lock.Reserve, TTL: 1 << 30, ID: "1"})
	ask(0, lock.Request{Op: lock.Yield, Number: first.Number, Token: first.Token})
	ask(0, lock.Request{Op: lock.Reserve, TTL: 1 << 30, ID: "2"})
	ask(0, lock.Request{Op: lock.Send, ID: "3"})
	ask(100_000, lock.Request{Op: lock.Send})
	s.wantCurrent(t, 64<<20, 0)
}

func TestReplayCurrentNeedsMemoryOnlyForWhatIsLeft(t *testing.T) {
	testutil.SoakOnly(t)
	const memory, expiry = 6 << 20, 1000
	large := make([]byte, 8000)
	key := func(i int) []byte { return fmt.Appendf(nil, "%0200d", i) }
	set := func(i int) store.Request { return store.Request{Op: store.Set, Key: key(i), Value: large} }
	ask := func(r lock.Request) store.Request {
		return store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: r}}
	}
	send := func(i int) store.Request {
		return ask(lock.Request{Op: lock.Send, Names: []string{fmt.Sprint(i / 8)}, Body: large})
	}
	for name, c := range map[string]struct {
		add, remove func(i int) store.Request // remove is for all but each 100th
		now         int64
		count       int // 0: 1000
	}{
		"deletes of so many keys that a survey is divided": {
			add:    func(i int) store.Request { return store.Request{Op: store.Set, Key: key(i)} },
			remove: func(i int) store.Request { return store.Request{Op: store.Delete, Key: key(i)} }, count: 30_000,
		},
		"flush": {add: set, remove: func(int) store.Request { return store.Request{Op: store.Flush} }},
		"delayed flush": {
			add: set, remove: func(int) store.Request { return store.Request{Op: store.Flush, Expiry: expiry} }, now: expiry,
		},
		"expiry": {
			add: set, remove: func(i int) store.Request { return store.Request{Op: store.Touch, Key: key(i), Expiry: expiry} }, now: expiry,
		},
		"smaller values": {add: set, remove: func(i int) store.Request { return store.Request{Op: store.Set, Key: key(i)} }},
		"messages": {
			add: send, remove: func(i int) store.Request {
				return ask(lock.Request{Op: lock.Receive, Names: []string{fmt.Sprint(i / 8)}})
			},
		},
		"locks": {
			add: func(i int) store.Request {
				return ask(lock.Request{Op: lock.Lock, Names: []string{string(key(i))}, TTL: 1000})
			},
			remove: func(i int) store.Request {
				return ask(lock.Request{Op: lock.Unlock, Names: []string{string(key(i))}, Number: uint64(i + 1)})
			},
			count: 16_000,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, count := newStory(t), cmp.Or(c.count, 1000)
			for i := range count {
				if s.do(t, c.add(i)); i == count*9/10 {
					s.start = s.capture()
				}
			}
			if _, err := newMember(t, s.records, memory).Table.ReplayCurrent(0, s.read); !errors.Is(err, store.ErrMemory) || s.readings > 4 {
				t.Fatalf("before the data has shrunk: %v, after %d readings", err, s.readings)
			}
			for i := range count {
				if i%100 != 0 {
					s.do(t, c.remove(i))
				}
			}
			if name != "delayed flush" {
				s.wantCurrent(t, memory, c.now)
				return
			}
			got := newMember(t, s.records, memory)
			_, err := got.Table.ReplayCurrent(c.now, s.read)
			testutil.Must(t, err)
			if items := got.Stats().Items; items != 0 || got.LastExpiry() != expiry {
				t.Errorf("%d items, and the last expiry is %d", items, got.LastExpiry())
			}
		})
	}
}

func TestReplayCurrentEstimatesThePeak(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	const count, keyLen = 30_000, 200
	s := newStory(t)
	for range 2 { // the second time adds nothing to the peak
		for _, op := range []store.Op{store.Set, store.Delete} {
			for i := range count {
				s.do(t, store.Request{Op: op, Key: fmt.Appendf(nil, "%0*d", keyLen, i)})
			}
		}
	}
	// With little memory the survey is divided, and counts the keys twice that it drops on the way.
	for memory, most := range map[int64]int64{32 << 20: count, 6 << 20: 2 * count} {
		peak, err := newMember(t, s.records, memory).Table.ReplayCurrent(0, s.read)
		testutil.Must(t, err)
		if peak.Count < count*9/10 || peak.Count > most || peak.Bytes < peak.Count*keyLen {
			t.Errorf("with %d bytes of memory, the peak is %+v", memory, peak)
		}
	}
}

func TestPeakIncludesMessages(t *testing.T) {
	const count = 10
	s := newStory(t)
	for _, op := range []lock.Op{lock.Send, lock.Receive, lock.Send, lock.Receive} {
		for i := range count {
			c := &store.Coordination{Request: lock.Request{Op: op, Names: []string{fmt.Sprint("box", i)}}}
			s.do(t, store.Request{Op: store.Coordinate, Lock: c})
		}
	}
	peak, err := newMember(t, s.records, 6<<20).Table.ReplayCurrent(0, s.read)
	if err != nil || peak.Count != count {
		t.Errorf("the peak is %+v, and the error %v", peak, err)
	}
}

// A snapshot that is too large is refused before all of it is in memory.
func TestRestoredMessagesCountAgainstTheLimit(t *testing.T) {
	s := newStory(t)
	for i := range 100 {
		c := &store.Coordination{Request: lock.Request{Op: lock.Send, Names: []string{fmt.Sprint(i)}, Body: make([]byte, 50_000)}}
		s.do(t, store.Request{Op: store.Coordinate, Lock: c})
	}
	if err := store.Items(s.capture().block, newMember(t, s.records, 2<<20).Restore); !errors.Is(err, store.ErrMemory) {
		t.Errorf("got %v", err)
	}
}
