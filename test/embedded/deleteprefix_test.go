package embedded

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"weensydb"
	"weensydb/internal/backend"
	"weensydb/internal/backend/auth"
	"weensydb/internal/node/assembly"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// A hooked backend calls a function before each query, which fails with its error.
type hooked struct {
	backend.Backend
	before   func(q *backend.Query) error
	unstable func() // if set, nothing becomes stable, and a wait for that calls it
}

func (h *hooked) Query(q *backend.Query, t *backend.Ticket) bool {
	if h.before != nil {
		q.Err = h.before(q)
	}
	return q.Err != nil || h.Backend.Query(q, t)
}

func (h *hooked) Stable() uint64 {
	if h.unstable != nil {
		return 0
	}
	return h.Backend.Stable()
}

func (h *hooked) WhenStable(uint64, func()) { h.unstable() }

func TestDeletePrefix(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{Cache: true})
	keys := testutil.Size(2000, 40_000, 400_000)
	ctx, request := t.Context(), backend.Deletion{Prefix: "p"}
	fill := func(prefix string, n int) {
		for i := range n {
			db.Set(ctx, fmt.Sprint(prefix, i), nil)
		}
	}
	run := func(ctx context.Context, h hooked, d backend.Deletion) (int, *backend.Status) {
		host := (*assembly.DB)(db).Local().Calls
		h.Backend, host.Backend = host.Backend, &h
		return host.DeletePrefix(ctx, ctx, d)
	}
	t.Run("the index grows", func(t *testing.T) {
		fill("p", keys)
		grow := sync.OnceFunc(func() { fill("q", 2*keys) })
		n, failure := run(ctx, hooked{before: func(q *backend.Query) error {
			if q.Cursor.After != "" {
				grow()
			}
			return nil
		}}, request)
		if others, _ := db.DeletePrefix(ctx, "q"); n != keys || failure != nil || others != 2*keys {
			t.Errorf("deleted %d and left %d: %+v", n, others, failure)
		}
	})
	t.Run("rights were lost", func(t *testing.T) {
		fill("p", 1)
		if n, failure := run(ctx, hooked{}, backend.Deletion{Prefix: "p", User: new(auth.User), Grant: &auth.Grant{Rights: auth.Write}}); n != 0 || failure == nil {
			t.Errorf("deleted %d: %+v", n, failure)
		}
	})
	t.Run("the deletes do not become stable", func(t *testing.T) {
		fill("p", 1)
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if _, failure := run(ctx, hooked{unstable: cancel}, request); failure == nil || failure.Stage != backend.Unknown {
			t.Errorf("got %+v", failure)
		}
	})
}

func TestDeletePrefixLimitsConcurrency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listing, release := make(chan bool, 10), make(chan bool)
		defer close(release)
		host := backend.Host{Callers: backend.NewCallers(nil), Backend: &hooked{unstable: func() {}, before: func(*backend.Query) error {
			listing <- true
			<-release
			return backend.ErrNoLeader
		}}}
		for range cap(listing) {
			go host.DeletePrefix(t.Context(), t.Context(), backend.Deletion{Prefix: "p"})
		}
		if synctest.Wait(); len(listing) != 2 {
			t.Errorf("%d deletions hold a page", len(listing))
		}
	})
}
