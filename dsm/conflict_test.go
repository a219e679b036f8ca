package dsm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/clients/lowlevel"
)

// far is an offset in another page than 0, on every kind of machine.
const far = 32 * PageSize

// race runs an update of a Region, and lets another commit just before its first transaction
// reaches the home. It returns the first bytes of both pages afterwards, and the transactions sent.
func race(t *testing.T, size int, mutate func([]lowlevel.Step) []lowlevel.Step, ours, theirs func([]byte) error) (result [2]byte, sent int) {
	db := openDB(t, weensydb.Config{})
	must(t, Create(t.Context(), db, name, size))
	return raceOn(t, db, mutate, ours, theirs)
}

func raceOn(t *testing.T, db DB, mutate func([]lowlevel.Step) []lowlevel.Step, ours, theirs func([]byte) error) (result [2]byte, sent int) {
	other := attach(t, db, ReadWrite)
	r := attach(t, &spy{DB: db, commit: func(steps []lowlevel.Step, send func([]lowlevel.Step) error) error {
		if sent++; sent == 1 {
			must(t, other.Update(t.Context(), theirs))
		}
		return send(mutate(steps))
	}}, ReadWrite)
	must(t, r.Update(t.Context(), ours))
	return [2]byte{peek(t, r, 0), peek(t, r, far)}, sent
}

func unchanged(steps []lowlevel.Step) []lowlevel.Step { return steps }

// unguarded returns a mutant of the commit that drops the conditions of some steps.
func unguarded(which func(i int, s lowlevel.Step) bool) func([]lowlevel.Step) []lowlevel.Step {
	return func(steps []lowlevel.Step) (mutant []lowlevel.Step) {
		for i, s := range steps {
			if s.Guarded = s.Guarded && !which(i, s); s.Guarded || s.Kind != lowlevel.Expect {
				mutant = append(mutant, s)
			}
		}
		return mutant
	}
}

func increment(at int) func([]byte) error { return func(mem []byte) error { mem[at]++; return nil } }

// anomalies are pairs of updates with the result of running theirs first, and a mutant that gives another.
var anomalies = map[string]struct {
	size         int
	ours, theirs func([]byte) error
	want         [2]byte
	mutant       func([]lowlevel.Step) []lowlevel.Step
}{
	"lost update": {
		2 * far, increment(0), increment(0), [2]byte{2, 0},
		unguarded(func(_ int, s lowlevel.Step) bool { return s.Kind == lowlevel.Put }),
	},
	"write skew": {
		2 * far, func(mem []byte) error { mem[0] = mem[far] + 1; return nil }, func(mem []byte) error { mem[far] = mem[0] + 1; return nil }, [2]byte{2, 1},
		unguarded(func(_ int, s lowlevel.Step) bool { return s.Kind == lowlevel.Expect }),
	},
	"more pages read than a transaction holds": {
		600 * PageSize, func(mem []byte) error { mem[0] = slices.Max(mem) + 1; return nil }, increment(far), [2]byte{2, 1},
		unguarded(func(i int, _ lowlevel.Step) bool { return i == 1 }),
	},
}

func TestUpdatesAreSerializable(t *testing.T) {
	t.Parallel()
	for anomaly, a := range anomalies {
		if got, sent := race(t, a.size, unchanged, a.ours, a.theirs); got != a.want || sent != 2 {
			t.Errorf("%s: %v after %d transactions, want %v after 2", anomaly, got, sent, a.want)
		}
	}
	if got, sent := race(t, 2*far, unchanged, increment(0), increment(far)); got != [2]byte{1, 1} || sent != 1 {
		t.Errorf("different pages: %v after %d transactions, want no conflict", got, sent)
	}
}

func TestUpdatesAreSerializableCatches(t *testing.T) {
	t.Parallel()
	for anomaly, a := range anomalies {
		if got, _ := race(t, a.size, a.mutant, a.ours, a.theirs); got == a.want {
			t.Errorf("%s: the mutant passes", anomaly)
		}
	}
}

// TestImportedTokensAreNotReused gives every key the token that the competing update would get.
func TestImportedTokensAreNotReused(t *testing.T) {
	t.Parallel()
	for anomaly, a := range anomalies {
		db, ctx := openDB(t, weensydb.Config{}), t.Context()
		l := layout{name, "ID", a.size}
		position, err := db.Position(ctx)
		must(t, err)
		imported := func(key string, value []byte) lowlevel.Step {
			return lowlevel.Step{Kind: lowlevel.Put, Key: key, Value: value, Token: position + 2}
		}
		must(t, db.Coordinator().Commit(ctx, "", []lowlevel.Step{
			imported(l.headerKey(), []byte(l.header())), imported(l.versionKey(), []byte("V")),
			imported(l.pageKey(0), zeroPage.data), imported(l.pageKey(far/PageSize), zeroPage.data),
		}))
		if got, _ := raceOn(t, db, unchanged, a.ours, a.theirs); got != a.want {
			t.Errorf("%s: %v, want %v", anomaly, got, a.want)
		}
	}
}

// TestLoadWaitsForBroadcasts loads a page while the home is ahead of the other copies.
func TestLoadWaitsForBroadcasts(t *testing.T) {
	db, ctx := openDB(t, weensydb.Config{}), t.Context()
	writer := newRegion(t, db, 2*far)
	late, release := delayed(db)
	r := attach(t, late, ReadOnly)
	peek(t, r, 0)
	must(t, writer.Update(ctx, func(mem []byte) error { mem[0], mem[far] = 1, 1; return nil }))
	if peek(t, r, 0) != 0 {
		t.Fatal("the broadcast was not delayed")
	}
	both := func(mem []byte) error {
		if mem[0] != mem[far] {
			return fmt.Errorf("the View sees %d and %d", mem[0], mem[far])
		}
		return nil
	}
	short, cancel := context.WithTimeout(ctx, 30*time.Millisecond)
	defer cancel()
	wantError(t, "before the broadcast", r.View(short, both), context.DeadlineExceeded)
	release()
	must(t, r.View(ctx, both))
}

// TestUpdateWithoutWritesIsCurrent rejects a withdrawal only if the money is missing at the home.
func TestUpdateWithoutWritesIsCurrent(t *testing.T) {
	db := openDB(t, weensydb.Config{})
	writer := newRegion(t, db, 1)
	late, release := delayed(db)
	r := attach(t, late, ReadWrite)
	peek(t, r, 0)
	poke(t, writer, 0, 5)
	must(t, r.Update(t.Context(), func(mem []byte) error {
		if mem[0] == 0 {
			release()
			return errors.New("no money")
		}
		mem[0]--
		return nil
	}))
	if b := peek(t, r, 0); b != 4 {
		t.Errorf("the balance is %d, want 4", b)
	}
}

var errLostReply = fmt.Errorf("%w: %w", client.ErrUnknownOutcome, io.ErrUnexpectedEOF)

func TestLostReplies(t *testing.T) {
	for _, c := range []struct {
		name              string
		arrives, conflict bool
	}{{"request", false, false}, {"reply", true, false}, {"request and conflict", false, true}, {"reply and conflict", true, true}} {
		t.Run(c.name, func(t *testing.T) {
			db, ctx := openDB(t, weensydb.Config{}), t.Context()
			var other *Region
			lose := false
			lossy := &spy{DB: db, commit: func(steps []lowlevel.Step, send func([]lowlevel.Step) error) error {
				if !lose {
					return send(steps)
				}
				if lose = false; c.arrives {
					must(t, send(steps))
				}
				if c.conflict && other != nil {
					must(t, other.Update(ctx, func(mem []byte) error { mem[0] += 10; return nil }))
				}
				return errLostReply
			}}
			lose = true
			r := newRegion(t, lossy, 1)
			lose, other = true, attach(t, db, ReadWrite)
			must(t, r.Update(ctx, increment(0)))
			if got, want := peek(t, r, 0), map[bool]byte{false: 1, true: 11}[c.conflict]; got != want {
				t.Errorf("the counter is %d, want %d", got, want)
			}
			lose, other = true, nil
			must(t, Remove(ctx, lossy, name))
		})
	}
}

func TestUnknownOutcome(t *testing.T) {
	t.Parallel()
	db := openDB(t, weensydb.Config{})
	must(t, Create(t.Context(), db, name, 1))

	// The reply is lost, and so is the broadcast that would tell.
	var once sync.Once
	r := attach(t, &spy{
		DB: db,
		commit: func(steps []lowlevel.Step, send func([]lowlevel.Step) error) error {
			err := send(steps)
			once.Do(func() { err = errLostReply })
			return err
		},
		broadcast: func(context.Context, client.Event, func(client.Event)) error { return client.ErrCompacted },
	}, ReadWrite)
	wantError(t, "Update", r.Update(t.Context(), increment(0)), client.ErrUnknownOutcome)
	if b := peek(t, r, 0); b != 1 {
		t.Errorf("the counter is %d, want 1", b)
	}
}

// TestCopiesRecover loses a broadcast. The watch reports that, or it does not, as after a restore.
func TestCopiesRecover(t *testing.T) {
	t.Parallel()
	for _, report := range []error{client.ErrCompacted, nil} {
		db := openDB(t, weensydb.Config{})
		writer := newRegion(t, db, 2*far)
		var events atomic.Int32
		r := attach(t, &spy{DB: db, broadcast: func(_ context.Context, e client.Event, deliver func(client.Event)) error {
			if events.Add(1) == 1 {
				return report
			}
			deliver(e)
			return nil
		}}, ReadWrite)
		peek(t, r, 0)
		poke(t, writer, 0, 5)
		poke(t, writer, far, 1)
		must(t, r.Update(t.Context(), increment(0)))
		if b := peek(t, r, 0); b != 6 {
			t.Errorf("with the error %v: the counter is %d, want 6", report, b)
		}
	}
}
