package route

import (
	"bytes"
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// makeForeign replaces the follower by a node of another group. One of its addresses is silent.
func (r *rig) makeForeign(catalog func([]byte)) {
	c := r.follower.config
	r.follower.Close()
	c.Catalog, r.foreign = catalog, true
	r.follower = NewForeign(c, func(ctx context.Context, address string) (net.Conn, error) {
		if address == "leader" {
			return r.dial(ctx, 0)
		}
		<-ctx.Done()
		return nil, ctx.Err()
	})
	r.follower.SetWait(5 * timeout)
	r.follower.SetAddresses([]string{"silent", "leader"})
	synctest.Wait()
}

func TestCatalogPrecedesAnswers(t *testing.T) {
	run(t, nil, func(r *rig) {
		var got []byte
		r.leader.Announce([]byte("first"))
		if r.makeForeign(func(catalog []byte) { got = catalog }); string(got) != "first" {
			r.t.Errorf("a new channel begins with %q", got)
		}
		large := bytes.Repeat([]byte("catalog"), frameSize)
		r.rate.Store(4 << 20)
		r.leader.Announce(large)
		if r.want(store.NotFound, r.start(get("k"))()); !bytes.Equal(got, large) {
			r.t.Errorf("the answer came after a catalog of %d bytes", len(got))
		}
	})
}

func TestForeignGroupFailsAtOnceAfterOneWait(t *testing.T) {
	run(t, nil, func(r *rig) {
		r.makeForeign(nil)
		r.leader.Depose()
		synctest.Wait()
		for _, want := range []time.Duration{5 * timeout, 0} {
			began := time.Now()
			if r.want(backend.NoLeader, r.start(set("k", 1))()); time.Since(began).Round(timeout) != want {
				r.t.Errorf("refused after %v, want %v", time.Since(began), want)
			}
		}
	})
}

// A write whose channel is lost is repeated only if the group's log shows that it was not executed.
func TestForeignChannelIsSettledFromTheLog(t *testing.T) {
	var mark backend.Codec
	backend.Number(&mark, new(uint64(2))) // the second channel
	mark.Bytes(new(appendMessage(nil, markKind, 1)))
	for name, test := range map[string]struct {
		log  []Entry
		want store.Status
	}{
		"not executed": {[]Entry{{Index: 9, Term: 1}, {Index: 10, Term: 2}}, store.OK},
		"executed":     {[]Entry{{Index: 10, Term: 1, Notes: mark.Data}, {Index: 11, Term: 2}}, backend.Unsettled},
		"compacted":    {[]Entry{{Index: 11, Term: 2}}, backend.Unsettled},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c *Config) {
				var welcome sync.Once
				c.Commit = func() uint64 {
					commit := uint64(9)
					welcome.Do(func() { commit = 5 })
					return commit
				}
				c.Entries = func(uint64) []Entry { return test.log }
			}, func(r *rig) {
				r.makeForeign(nil)
				time.Sleep(timeout) // for a heartbeat
				r.cut.Store(true)
				result := r.start(set("k", 1))
				time.Sleep(2 * timeout)
				r.cut.Store(false)
				r.want(test.want, result())
			})
		})
	}
}

// The log of another group arrives over the current channel. If that falls silent too, waiting for the log must
// delay neither the next channel nor the outcome of a write, however many channels are unsettled.
func TestUnsettledForeignChannelsDelayNothing(t *testing.T) {
	const slack = timeout / 5
	run(t, nil, func(r *rig) {
		r.makeForeign(nil)
		var writes sync.WaitGroup
		defer writes.Wait()
		for unsettled := range 8 {
			r.blackouts.Add(1)
			began := time.Now()
			write := r.start(set("k", 1))
			writes.Go(func() {
				r.want(backend.Unsettled, write())
				if took := time.Since(began); took > timeout+5*timeout+slack {
					r.t.Errorf("the outcome of write %d took %v", unsettled, took)
				}
			})
			r.want(store.NotFound, r.start(get("other"))())
			if took := time.Since(began); took > timeout+slack {
				r.t.Errorf("after %d lost channels, a silent one was used for %v", unsettled, took)
			}
		}
	})
}

// A channel that is lost during a fetch must not take the start of that answer for a gap in the log.
func TestFetchServesOnlyChannelsThatItCovers(t *testing.T) {
	zero := func() uint64 { return 0 }
	s := NewSender(SenderConfig{Now: func() time.Duration { return 0 }, Wake: func() {}, Term: zero}, time.Second)
	loseWrite := func(sequence, commit uint64) {
		line := s.Open(nullLink{}, Welcome{ID: ID{1, sequence}, Lease: time.Second, Commit: commit})
		s.Advance()
		w, ticket := windowOf(store.Set)
		s.Send(w, ticket, false)
		line.Lose()
	}
	loseWrite(1, 10)
	loseWrite(2, 9)
	line := s.Open(nullLink{}, Welcome{ID: ID{2, 1}, Lease: time.Second, Commit: 10})
	answer := func(entries ...Entry) {
		c := backend.Codec{Data: appendMessage(nil, answerKind, s.fetch.number)}
		codeEntries(&c, &entries)
		line.Receive(c.Data)
		s.Advance()
	}
	answer(Entry{Index: 10, Term: 1}, Entry{Index: 11, Term: 2})
	if len(s.lines) != 2 || s.fetch == nil {
		t.Fatalf("%d channels are left, want the second and the current one", len(s.lines))
	}
	answer(Entry{Index: 9, Term: 1}, Entry{Index: 10, Term: 1}, Entry{Index: 11, Term: 2})
	if len(line.pending) != 2 || s.fetch != nil {
		t.Errorf("%d calls and windows are pending, want the two writes", len(line.pending))
	}
}

func TestForeignNodeWithoutUsersIsRefused(t *testing.T) {
	run(t, func(c *Config) { c.Users = true }, func(r *rig) {
		r.makeForeign(nil)
		r.want(backend.NoLeader, r.start(get("k"))())
	})
}
