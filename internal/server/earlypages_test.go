package server

import (
	"slices"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/auth"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/wire"
)

// wantPages checks the prefixes of all queries that were sent, in order.
func (r *fakeRouter) wantPages(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, q := range r.queries {
		got = append(got, q.prefix)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the Router was asked for %q, want %q", got, want)
	}
}

// answer ends the listing with one key, which is its prefix.
func (q *sentQuery) answer() {
	q.Err, q.Cursor.Done = nil, true
	q.Cursor.Page = []store.Copied{{Key: q.prefix, Item: store.Item{Expiry: store.Never}}}
	q.ticket.Complete()
}

func pageOf(prefix string) string { return "ITEM " + prefix + " 0 0 0 -1\r\nEND\r\n" }

func TestEarlyPagesAreAnsweredInOrder(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask("list a\r\nlist b limit 5\r\nli", "")
	r.wantPages(t, "a", "b")
	if limit := r.queries[1].Cursor.Limit; limit != 5 {
		t.Errorf("the limit is %d", limit)
	}
	r.queries[0].answer()
	c.ask("st c\r\nlist d\r\n", pageOf("a"))
	r.wantPages(t, "a", "b", "c", "d")
	r.queries[3].answer()
	r.queries[2].answer()
	c.ask("", "")
	r.queries[1].answer()
	c.ask("", pageOf("b")+pageOf("c")+pageOf("d"))
}

func TestEarlyPagesOvertakeOnlyListings(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask("list a\r\ndelete b\r\nlist b\r\n", "")
	r.wantPages(t, "a")
	r.queries[0].answer()
	c.ask("", pageOf("a"))
	r.wantPages(t, "a")
	r.answer(r.take(t, 1), 1)
	c.ask("", "NOT_FOUND\r\n")
	r.wantPages(t, "a", "b")
}

func TestEarlyPagesAreRepeatedWithMoreMemory(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask("list a\r\nlist b\r\nlist c\r\n", "")
	for i, need := range map[int]int{1: 200_000, 2: maxEarlyPages} {
		r.queries[i].Err, r.queries[i].Need = backend.ErrAllowance, need
		r.queries[i].ticket.Complete()
	}
	c.ask("", "")
	r.wantPages(t, "a", "b", "c", "b") // c needs more than an early page may have
	if allowance := r.queries[3].Allowance; allowance < 200_000 {
		t.Errorf("the allowance is %d bytes", allowance)
	}
	r.queries[0].answer()
	r.queries[3].answer()
	c.ask("", pageOf("a")+pageOf("b"))
	r.queries[4].answer()
	c.ask("", pageOf("c"))
}

func TestEarlyPagesTakeLimitedMemory(t *testing.T) {
	for _, tt := range []struct {
		name    string
		used    int64
		queries int
	}{{"plentiful", 0, 33}, {"scarce", 6 << 20, 1}} {
		r := newFakeRouter()
		c := r.connect(t)
		budget := c.pool.env.Buffers
		budget.Force(tt.used)
		c.ask(strings.Repeat("list a\r\n", 100), "")
		if len(r.queries) != tt.queries {
			t.Errorf("%s: %d queries were sent, want %d", tt.name, len(r.queries), tt.queries)
		}
		budget.Refund(tt.used)
	}
}

func TestEarlyPagesStayChargedAfterClose(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask("list a\r\nlist b\r\nlist c\r\n", "")
	r.queries[0].answer()
	c.ask("", pageOf("a"))
	c.Close()
	for _, q := range r.queries[1:] {
		before := c.pool.env.Buffers.Used()
		q.ticket.Complete()
		if freed := before - c.pool.env.Buffers.Used(); !q.abandoned || freed < int64(q.Allowance) {
			t.Errorf("%s: abandoned: %t, and its answer has freed %d bytes", q.prefix, q.abandoned, freed)
		}
	}
}

func TestEarlyPagesAreDiscardedBeforeALongWait(t *testing.T) {
	for name, begin := range map[string]func(*sentQuery, *admission.Budget){
		"held key": func(q *sentQuery, _ *admission.Budget) { q.Cursor.Held = "a" },
		"memory": func(q *sentQuery, b *admission.Budget) {
			q.Err, q.Need = backend.ErrAllowance, 1<<20
			b.Force(2 * b.Limit())
			t.Cleanup(func() { b.Refund(2 * b.Limit()) })
		},
	} {
		r := newFakeRouter()
		c := r.connect(t)
		c.ask("list a values\r\nlist b\r\n", "")
		begin(r.queries[0], c.pool.env.Buffers)
		r.queries[0].ticket.Complete()
		c.ask("", "")
		if held := c.account.held[heldPages]; held != 0 || !r.queries[1].abandoned {
			t.Errorf("%s: the session holds %d bytes for early pages", name, held)
		}
	}
}

func TestEarlyPagesEndWithAHandover(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask("list a\r\nlist b\r\n", "")
	c.pool.env.resigned.Store(true)
	c.ask("list c\r\n", "")
	r.wantPages(t, "a", "b")
	r.queries[0].answer()
	c.wantEnd(pageOf("a") + wire.ErrNotLeader + "\r\n")
}

func TestEarlyPagesKeepTheSettingsOfTheConnection(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask("nowait\r\nlist a\r\nlist b\r\n", "OK\r\n")
	r.queries[0].answer()
	r.queries[1].answer()
	c.ask("get k\r\n", pageOf("a")+pageOf("b"))
	if len(r.windows) != 1 || !r.windows[0].ticket.Impatient {
		t.Error("the get would wait for a held key")
	}
}

func TestEarlyPagesFailInTheirTurn(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask("list a\r\nlist b\r\nlist c\r\n", "")
	r.queries[1].Err = backend.ErrUnavailable
	r.queries[1].ticket.Complete()
	r.queries[2].answer()
	c.ask("", "")
	r.queries[0].answer()
	c.ask("", pageOf("a")+wire.ErrShard+"\r\n"+pageOf("c"))
}

// A request is sent early only if the user may make it, and is checked again in its turn.
func TestEarlyPagesFollowTheRights(t *testing.T) {
	file := authtest.File(t, "user secret read a b c")
	guard, err := auth.Load(auth.Files{AuthFile: file})
	testutil.Must(t, err)
	r := newFakeRouter()
	c := r.connect(t)
	c.pool.env.users, c.pool.env.guarded, c.client.login = true, true, new(login)
	c.client.login.user.Store(guard.NamedUser("user"))
	c.ask("list a\r\nlist b\r\nlist c\r\nlist d\r\n", "")
	r.wantPages(t, "a", "b", "c")

	r.queries[0].Examined = workPerTurn // so that the turn ends after its reply
	for _, q := range r.queries {
		q.answer()
	}
	c.Step()
	authtest.Write(t, file, "user secret read a c")
	testutil.Must(t, guard.ReloadUsers())
	c.ask("", pageOf("a")+wire.ErrDenied+"\r\n")
	r.wantPages(t, "a", "b", "c", "c")
	r.queries[3].answer()
	c.ask("", pageOf("c")+wire.ErrDenied+"\r\n")
}

func TestEarlyPagesMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "the page of a refused request answers the next", Test: "TestEarlyPagesFollowTheRights",
		File: "earlypages.go", Old: "(*e)[0].request < served", New: "(*e)[0].request < served && !active",
	}, {
		Name: "a forbidden listing is sent", Test: "TestEarlyPagesFollowTheRights",
		File: "earlypages.go", Old: "!scout.permitted()", New: "!scout.permitted() && !active",
	}, {
		Name: "the pages have no limit", Test: "TestEarlyPagesTakeLimitedMemory",
		File: "earlypages.go", Old: "more > maxEarlyPages", New: "more > maxEarlyPages && !active",
	}, {
		Name: "a closed session leaves its pages", Test: "TestEarlyPagesStayChargedAfterClose",
		File: "route.go", Old: "r.pages.discard(&s.account, s.env.Backend)",
		New: "if !active { r.pages.discard(&s.account, s.env.Backend) }",
	}})
}
