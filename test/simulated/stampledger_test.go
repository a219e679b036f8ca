//go:build integration

package simulated

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/wire"
)

// A ledger has the acknowledged writes to shared keys. It is safe for concurrent use.
type ledger struct {
	*proxyRun

	mu      sync.Mutex          // guards the rest
	counted map[string][]uint64 // the values after each increment
	tokens  map[string][]string // that were appended; each is a writer's letter and a number
}

const sharedKeys = 4 // of each kind

func (r *proxyRun) newLedger() *ledger {
	for _, prefix := range []string{"counter", "guarded", "updated"} {
		r.fillWith(r.sidecars[0].address, prefix, sharedKeys, func() string { return "0" })
	}
	return &ledger{proxyRun: r, counted: map[string][]uint64{}, tokens: map[string][]string{}}
}

func sharedKey(prefix string, rng *rand.Rand) string { return fmt.Sprint(prefix, rng.IntN(sharedKeys)) }

func (l *ledger) count(key string, value uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counted[key] = append(l.counted[key], value)
}

// check requires that the increments of a key have returned each number up to its value once, and that each token is
// there once, in the order of its writer.
func (l *ledger) check() {
	proxy := l.sidecars[0].address
	for _, key := range slices.Sorted(maps.Keys(l.counted)) {
		values := slices.Sorted(slices.Values(l.counted[key]))
		for i, value := range values {
			if value != uint64(i+1) {
				l.t.Fatalf("an increment of %s is doubled or lost: number %d has returned %d", key, i+1, value)
			}
		}
		if got := l.valueOf(proxy, key); got != fmt.Sprint(len(values)) {
			l.t.Fatalf("an increment of %s is doubled or lost: %d have made it %s", key, len(values), got)
		}
	}
	byWriter := func(a, b string) int { return int(a[0]) - int(b[0]) }
	for _, key := range slices.Sorted(maps.Keys(l.tokens)) {
		got := slices.SortedStableFunc(strings.FieldsSeq(l.valueOf(proxy, key)), byWriter)
		if want := slices.SortedStableFunc(slices.Values(l.tokens[key]), byWriter); !slices.Equal(got, want) {
			l.t.Fatalf("an append to %s is doubled, lost or reordered: got %v, want %v", key, got, want)
		}
	}
}

func (l *ledger) users() []stampUser {
	return []stampUser{
		l.newCounter(), l.newBinaryCounter(), l.newAppender('a'), l.newAppender('b'), l.newLocker('a'), l.newLocker('b'),
	}
}

func (l *ledger) newCounter() stampUser {
	conn := l.newStampConn()
	return stampUser{"counter", func(rng *rand.Rand) error {
		var keys []string
		var requests string
		for range pick(rng, 1, 1, 6) {
			keys = append(keys, sharedKey("counter", rng))
			requests += "incr " + keys[len(keys)-1] + " 1\n"
		}
		replies, err := conn.exchange(requests, len(keys))
		for i, reply := range replies {
			value, err := strconv.ParseUint(reply, 10, 64)
			if err != nil {
				return fmt.Errorf("a wrong reply to an increment: %w", err)
			}
			l.count(keys[i], value)
		}
		return err
	}}
}

func (l *ledger) newBinaryCounter() stampUser {
	conn := l.newStampConn()
	return stampUser{"binary counter", func(rng *rand.Rand) error {
		key := sharedKey("counter", rng)
		conn.SetDeadline(time.Now().Add(longTimeout))
		conn.Write(numberedPacket(0x05, 0, 0, incrementByOne, key, ""))
		reply, err := readBinaryReply(conn.replies)
		if err != nil || reply.status != 0 {
			return fmt.Errorf("an increment has failed: got %+v and %v", reply, err)
		}
		l.count(key, binary.BigEndian.Uint64(reply.value))
		return nil
	}}
}

func (l *ledger) newAppender(letter rune) stampUser {
	conn, written := l.newStampConn(), 0
	return stampUser{"appender", func(rng *rand.Rand) error {
		key := fmt.Sprint("tokens", written/100)
		requests := "add " + key + " 0 0 0 noreply\n\n"
		var tokens, want []string
		for range pick(rng, 1, 5) {
			written++
			token, tail := fmt.Sprintf("%c%d", letter, written), pick(rng, "", " noreply")
			requests += fmt.Sprintf("append %s 0 0 %d%s\n%s \n", key, len(token)+1, tail, token)
			tokens = append(tokens, token)
			if tail == "" {
				want = append(want, "STORED")
			}
		}
		l.mu.Lock()
		l.tokens[key] = append(l.tokens[key], tokens...)
		l.mu.Unlock()
		return conn.expect(requests+"touch "+key+" 0\n", append(want, "TOUCHED")...)
	}}
}

// newLocker returns a user who guards a read and a write with add and delete, as PHP does.
func (l *ledger) newLocker(letter rune) stampUser {
	conn := l.newStampConn()
	return stampUser{"locker", func(*rand.Rand) error {
		got, err := conn.exchange(fmt.Sprintf("add lock 0 0 1\n%c\nmg lock v\n", letter), 2)
		if err != nil || got[1] == "EN" && got[0] == "NOT_STORED" {
			return err
		}
		holder := conn.line()
		if got[0] == "NOT_STORED" && holder != string(letter) {
			return nil
		}
		if got[0] != "STORED" || holder != string(letter) {
			return fmt.Errorf("a wrong reply: a lock is stranded or shared: got %q, and %s holds it", got, holder)
		}

		if got, err = conn.exchange("mg guarded0 v\n", 2); err != nil {
			return err
		}
		value, err := strconv.ParseUint(got[1], 10, 64)
		if err != nil {
			return err
		}
		l.count("guarded0", value+1)
		if err := conn.expect(setRequest("guarded0", fmt.Sprint(value+1)), "STORED"); err != nil {
			return err
		}
		return conn.expect("delete lock\n", "DELETED")
	}}
}

// newFlusher returns a user who flushes while another connection keeps adding a key. That must succeed once.
func (r *proxyRun) newFlusher() stampUser {
	flusher, witness := r.newStampConn(), r.newStampConn()
	r.ask(r.sidecars[0].address, "flush_all\n"+setRequest("witness", "v"), "STORED", 1)
	return stampUser{"flusher", func(*rand.Rand) error {
		flushing, flushed := context.WithCancel(context.Background())
		defer flushed()
		result := make(chan error, 1)
		go func() {
			result <- flusher.expect("flush_all\n", "OK")
			flushed()
		}()
		added := 0
		for last := false; !last; chans.Sleep(flushing, 20*time.Millisecond) {
			last = flushing.Err() != nil
			got, err := witness.exchange("add witness 0 0 1\nv\n", 1)
			if err != nil {
				return errors.Join(err, <-result)
			}
			if got[0] == "STORED" {
				added++
			}
		}
		if err := <-result; err != nil || added == 1 {
			return err
		}
		return fmt.Errorf("a flush is doubled or lost: it has removed a key %d times", added)
	}}
}

// newHoarder fills the database, and returns a user who keeps it full. An add may then be refused, but not take effect
// afterwards, when the delete behind it has made room. Deletes and touches must succeed.
func (r *proxyRun) newHoarder() stampUser {
	conn, value := r.newStampConn(), strings.Repeat("v", 100_000)
	var stored, refused []string
	add := func(others string, want ...string) error {
		key := fmt.Sprint("hoard", r.numbers.Add(1))
		got, err := conn.exchange(fmt.Sprintf("add %s 0 %d %d\n%s\n%s", key, ttlUnit, len(value), value, others), 1+len(want))
		switch {
		case err != nil:
			return err
		case got[0] != "STORED" && got[0] != wire.ErrNoMemory, !slices.Equal(got[1:], want):
			return fmt.Errorf("a wrong reply of a full database to an add and %q: %q", others, got)
		case got[0] == "STORED":
			stored = append(stored, key)
		default:
			refused = append(refused, key)
			r.counts.add("refusals of a full database", 1)
		}
		return nil
	}
	for len(refused) < 3 {
		must(r.t, add(""))
	}
	return stampUser{"hoarder", func(rng *rand.Rand) error {
		others := fmt.Sprintf("mg %s\ntouch %s %d\n", refused[len(refused)-1], stored[len(stored)-1], ttlUnit)
		want := []string{"EN", "TOUCHED"}
		if rng.IntN(3) == 0 {
			others, want = "delete "+stored[0]+"\n"+others, append([]string{"DELETED"}, want...)
			stored = stored[1:]
		}
		return add(others, want...)
	}}
}
