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
	"weensydb/store"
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

func TestForeignNodeWithoutUsersIsRefused(t *testing.T) {
	run(t, func(c *Config) { c.Users = true }, func(r *rig) {
		r.makeForeign(nil)
		r.want(backend.NoLeader, r.start(get("k"))())
	})
}
