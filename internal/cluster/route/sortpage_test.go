package route

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// A releasedEngine answers as a leader of 0.7.0 does.
type releasedEngine struct{ backend.Backend }

func (e releasedEngine) Query(q *backend.Query, t *backend.Ticket) bool {
	c := &q.Cursor
	c.After, c.Before, c.Reverse, c.Limit, c.MaxBytes = "", "", false, 0, 0
	if q.Slots != 0 {
		q.Err = backend.ErrSharded
		return true
	}
	if q.Kind == backend.Page {
		q.Err = errors.ErrUnsupported
		return true
	}
	return e.Backend.Query(q, t)
}

func TestPagesFromALeaderWithoutOrder(t *testing.T) {
	run(t, nil, func(r *rig) {
		r.leader.service.Load().term.Engine = releasedEngine{r.engine}
		var all []string
		for i := range 60 {
			all = append(all, fmt.Sprintf("k%02d", i))
			r.direct(set(all[i], 20_000))
		}
		r.direct(set("other", 1))
		host := backend.Host{Backend: r.follower, Callers: backend.NewCallers(nil)}
		refused := &backend.Query{Kind: backend.Page, Slots: 1, Cursor: store.Cursor{After: "k"}}
		if err := host.Read(r.t.Context(), refused); !errors.Is(err, backend.ErrSharded) || refused.Cursor.After != "k" {
			r.t.Errorf("after the error %v, the cursor is %+v", err, refused.Cursor)
		}
		for _, c := range []store.Cursor{{}, {Reverse: true}, {KeysOnly: true, Limit: 7}, {Reverse: true, Limit: 25}} {
			q := &backend.Query{Kind: backend.Page, Cursor: c}
			q.Cursor.Prefix, q.Cursor.After, q.Cursor.Before = "k", "k01", "k58"
			var keys []string
			for !q.Cursor.Done {
				q.Allow()
				if err := host.Read(r.t.Context(), q); errors.Is(err, backend.ErrAllowance) {
					continue
				} else if err != nil || q.AnswerBytes() > q.Allowance || c.Limit > 0 && len(q.Cursor.Page) > c.Limit {
					r.t.Fatalf("%+v: %d items: %v", c, len(q.Cursor.Page), err)
				}
				for _, it := range q.Cursor.Page {
					if keys = append(keys, it.Key); it.Length != 20_000 || (len(it.Value) == 0) != c.KeysOnly {
						r.t.Errorf("%s has %d of %d bytes", it.Key, len(it.Value), it.Length)
					}
				}
			}
			if c.Reverse {
				slices.Reverse(keys)
			}
			if !slices.Equal(keys, all[2:58]) {
				r.t.Errorf("%+v: %q", c, keys)
			}
		}
	})
}

func TestHeartbeatsCarryTheIndexedPrefixes(t *testing.T) {
	want := []string{"", "user:"}
	run(t, func(c *Config) { c.Indexed = func() []string { return want } }, func(r *rig) {
		var got []string
		sender := r.follower.sender
		sender.mu.Lock()
		sender.config.KeepIndexed = func(prefixes []string) { got = prefixes }
		sender.mu.Unlock()
		time.Sleep(timeout)
		sender.mu.Lock()
		defer sender.mu.Unlock()
		if !slices.Equal(got, want) {
			r.t.Errorf("the follower keeps %q", got)
		}
	})
}
