package transaction_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/commit/transaction"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

var check = testutil.Must

// serverClient returns a client of a new server.
func serverClient(t *testing.T) *client.Client {
	db := dbtest.Open(t, weensydb.Config{Dir: t.TempDir(), Durability: "none", Memcache: []string{"127.0.0.1:0"}})
	return dbtest.Connect(t, client.Config{Addr: db.MemcacheAddr(), Conns: 1})
}

// A shop is two servers on which a transaction adds to the same key, and a decision store.
type shop struct {
	t           *testing.T
	a, b, store *client.Client
}

func newShop(t *testing.T) shop { return shop{t, serverClient(t), serverClient(t), serverClient(t)} }

// A hook is called before and after each step of a manager. An error replaces the step's result.
type hook func(step string) error

func (h hook) around(step string, do func() error) error {
	if h == nil {
		return do()
	}
	if err := h("before " + step); err != nil {
		return err
	}
	err := do()
	if replaced := h("after " + step); replaced != nil {
		return replaced
	}
	return err
}

type hookedStore struct {
	*client.Client
	hook hook
}

func (s hookedStore) Update(ctx context.Context, keys []string, f func(*client.Tx) error) error {
	if strings.HasSuffix(keys[0], "/name") {
		return s.Client.Update(ctx, keys, f)
	}
	return s.hook.around("update", func() error {
		return s.Client.Update(ctx, keys, func(tx *client.Tx) error {
			return s.hook.around("read", func() error { return f(tx) })
		})
	})
}

func (s hookedStore) CommitPrepared(ctx context.Context, id string) error {
	return s.hook.around("commit", func() error { return s.Client.CommitPrepared(ctx, id) })
}

// manager opens a Manager until the test ends.
func (s shop) manager(prefix string, timeout, poll time.Duration, h hook) *transaction.Manager {
	return mustOpen(s.t, transaction.Config{
		Store: hookedStore{s.store, h}, Prefix: prefix, Timeout: timeout, Poll: poll, Logger: slog.New(slog.DiscardHandler),
		Resources: map[string]transaction.Resource{"a": transaction.On(hookedStore{s.a, h}), "b": transaction.On(hookedStore{s.b, h})},
	})
}

// count adds 1 to the key on both servers.
func (s shop) count(m *transaction.Manager, key string, h hook) error {
	branch := func(name string, db *client.Client) transaction.Branch {
		return transaction.Branch{Resource: name, Prepare: func(ctx context.Context, id string) error {
			return h.around("prepare "+name, func() error {
				return db.Prepare(ctx, id, []string{key}, func(tx *client.Tx) error {
					item, _ := tx.Get(key)
					n, _ := strconv.Atoi(string(item.Value))
					return tx.Set(key, []byte(strconv.Itoa(n+1)))
				})
			})
		}}
	}
	return m.Commit(s.t.Context(), branch("a", s.a), branch("b", s.b))
}

// settled waits until nothing is prepared, and returns the count, which must be the same on both servers.
func (s shop) settled(key string) int {
	s.t.Helper()
	var counts []int
	for _, db := range []*client.Client{s.a, s.b} {
		testutil.Eventually(s.t, "nothing prepared", func() bool {
			all, err := db.Prepared(s.t.Context())
			return err == nil && len(all) == 0
		})
		item, err := db.Get(s.t.Context(), key)
		if !errors.Is(err, client.ErrNotFound) {
			check(s.t, err)
		}
		n, _ := strconv.Atoi(string(item.Value))
		counts = append(counts, n)
	}
	if counts[0] != counts[1] {
		s.t.Fatalf("%s: the counts are %v", key, counts)
	}
	return counts[0]
}

func (s shop) records(prefix string) (all []client.Item) {
	for item, err := range s.store.All(s.t.Context(), prefix) {
		if check(s.t, err); item.Key != prefix+"name" {
			all = append(all, item)
		}
	}
	return all
}

var deadline = regexp.MustCompile(`"deadline":"\d+`)

// expireDeadlines makes all transactions overdue.
func (s shop) expireDeadlines(prefix string) {
	for _, item := range s.records(prefix) {
		item.Value = deadline.ReplaceAll(item.Value, []byte(`"deadline":"1999`))
		check(s.t, s.store.CompareAndSwap(s.t.Context(), item))
	}
}

// TestSuccessorAtEveryStep stops a manager at each of its steps in turn. Another one must
// finish the transaction and let its record expire. Then the first one wakes up, with the
// record still there or gone, and must change nothing.
func TestSuccessorAtEveryStep(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	s := newShop(t)
	outcomes := map[int]int{}
	for run := 0; ; run++ {
		stopAt, forgotten, prefix := int32(run/2+1), run%2 == 1, fmt.Sprintf("run%d/", run)
		var steps atomic.Int32
		stopped, wake, result := make(chan string, 1), make(chan struct{}), make(chan error, 1)
		stop := func(step string) error {
			n := steps.Add(1)
			if n == stopAt {
				stopped <- step
			}
			if n >= stopAt {
				select {
				case <-wake:
				case <-t.Context().Done():
				}
			}
			return nil
		}
		first := s.manager(prefix, time.Hour, time.Hour, stop)
		go func() {
			err := s.count(first, prefix, stop)
			result <- errors.Join(err, first.Close())
		}()
		var step string
		select {
		case step = <-stopped:
		case err := <-result:
			if left := s.records(prefix); err != nil || len(left) > 0 || outcomes[0] == 0 || outcomes[1] == 0 {
				t.Errorf("without a stop: %v, records %v; outcomes before: %v", err, left, outcomes)
			}
			return
		}
		s.expireDeadlines(prefix)
		existed := len(s.records(prefix)) > 0
		successor := s.manager(prefix, time.Hour, time.Hour, nil)
		count := s.settled(prefix)
		check(t, successor.Close())
		sweeper := s.manager(prefix, time.Hour, 2*time.Millisecond, nil)
		testutil.Eventually(t, "an expiry for the record", func() bool {
			left := s.records(prefix)
			return len(left) == 0 || !left[0].Expiry.IsZero()
		})
		check(t, sweeper.Close())
		for _, item := range s.records(prefix) {
			if forgotten {
				check(t, s.store.Delete(t.Context(), item.Key))
			}
		}
		close(wake)
		err := <-result
		after := s.settled(prefix)
		if existed && after != count || (after == 1) != (err == nil) || err != nil && !errors.Is(err, transaction.ErrAborted) {
			t.Errorf("step %d, %s: the successor left %d; then the count was %d, and Commit returned %v", stopAt, step, count, after, err)
		}
		outcomes[count]++
	}
}

// TestGracePeriod checks that a transaction is left alone before its deadline, and always by
// managers with another prefix.
func TestGracePeriod(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	var lookups atomic.Int32
	s.manager("other/", time.Hour, time.Millisecond, nil)
	s.manager("p/", time.Hour, time.Millisecond, func(string) error { lookups.Add(1); return nil })
	err := s.count(s.manager("p/", time.Hour, time.Hour, nil), "n", func(step string) error {
		if step == "after prepare b" && !testutil.Poll(func() bool { return lookups.Load() > 40 }) {
			t.Error("the other manager does not look at the transaction")
		}
		return nil
	})
	if err != nil || s.settled("n") != 1 {
		t.Error(err)
	}
}

// TestManagersRace has one manager abort whatever it finds while another commits.
func TestManagersRace(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	owner := s.manager("p/", time.Hour, time.Hour, nil)
	s.manager("p/", time.Hour, time.Millisecond, nil)
	committed := 0
	for i := range 40 {
		err := s.count(owner, "n", func(step string) error {
			if step == "after prepare b" {
				for _, item := range s.records("p/") {
					item.Value = deadline.ReplaceAll(item.Value, []byte(`"deadline":"1999`))
					s.store.CompareAndSwap(t.Context(), item) // an earlier record may be gone
				}
				time.Sleep(time.Duration(i) * 50 * time.Microsecond)
			}
			return nil
		})
		if err == nil {
			committed++
		} else if !errors.Is(err, transaction.ErrAborted) {
			t.Fatal(err)
		}
	}
	if got := s.settled("n"); got != committed {
		t.Errorf("the count is %d after %d commits", got, committed)
	}
}

// TestStoreFailures fails the store from a step of the manager on, once or until Commit returns.
func TestStoreFailures(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	for i, c := range []struct {
		from, at string // the store fails at this step, once the first has been seen
		once     bool
		cause    error
		want     error
		count    int
	}{
		{"before update", "before update", false, errAway, transaction.ErrAborted, 0},
		{"before update", "after update", true, client.ErrUnknownOutcome, nil, 1},
		{"after prepare b", "before update", false, errAway, transaction.ErrAborted, 0},
		{"after prepare b", "before update", true, client.ErrUnknownOutcome, nil, 1},
		{"after prepare b", "after update", true, client.ErrUnknownOutcome, nil, 1},
		{"after prepare b", "before update", true, errors.Join(client.ErrUnknownOutcome, errLasting), transaction.ErrUnknownOutcome, 0},
		{"after prepare b", "after update", true, errors.Join(client.ErrUnknownOutcome, errLasting), transaction.ErrUnknownOutcome, 1},
	} {
		prefix := fmt.Sprintf("case%d/", i)
		var mu sync.Mutex
		var armed, failed, healed bool
		fail := func(step string) error {
			mu.Lock()
			defer mu.Unlock()
			switch armed = armed || step == c.from; {
			case healed || !armed || step != c.at:
			case failed && errors.Is(c.cause, errLasting):
				return errAway
			case !failed || !c.once:
				failed = true
				return c.cause
			}
			return nil
		}
		m := s.manager(prefix, time.Hour, time.Millisecond, fail)
		err := s.count(m, prefix, fail)
		if c.want == transaction.ErrUnknownOutcome {
			s.expireDeadlines(prefix)
		}
		mu.Lock()
		healed = true
		mu.Unlock()
		if count := s.settled(prefix); !errors.Is(err, c.want) || count != c.count {
			t.Errorf("case %d: %v and count %d, want %v and %d", i, err, count, c.want, c.count)
		}
		m.Close()
	}
}

// errLasting marks a lost reply after which the store stays unavailable.
var errLasting = errors.New("for a long time")

func TestStoreIsChecked(t *testing.T) {
	cache := dbtest.Open(t, weensydb.Config{Cache: true})
	store := serverClient(t)
	check(t, store.Set(t.Context(), "user/name", []byte("alice")))
	for want, c := range map[string]transaction.Config{
		"a cache has no": {Store: cache, Prefix: "p/"},
		"needs a prefix": {Store: store},
		"needs a store":  {Dir: t.TempDir(), Prefix: "p/"},
		"not in both":    {Store: store, Prefix: "p/", Dir: t.TempDir()},
		"is in use":      {Store: store, Prefix: "user/"},
	} {
		c.Resources = map[string]transaction.Resource{"a": newAccount(0)}
		if _, err := transaction.Open(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// TestSweepKeepsNeededDecision checks that a decision gets no expiry while a resource has not
// applied it, or cannot be asked.
func TestSweepKeepsNeededDecision(t *testing.T) {
	t.Parallel()
	s := shop{t: t, store: serverClient(t)}
	a, b := newAccount(1), newAccount(0)
	config := transaction.Config{
		Store: s.store, Prefix: "p/", Timeout: time.Hour, Poll: time.Microsecond, Logger: slog.New(slog.DiscardHandler),
		Resources: map[string]transaction.Resource{"a": a, "b": b},
	}
	ctx, cancel := context.WithCancel(t.Context())
	var unlisted atomic.Bool
	b.failWith(func(call string, _ bool) error {
		if call == "commit" {
			cancel()
		}
		if call == "commit" || call == "prepared" && unlisted.Load() {
			return errAway
		}
		return nil
	})
	m := mustOpen(t, config)
	if err := transfer(ctx, m, a, b, 1); !errors.Is(err, transaction.ErrPending) {
		t.Fatal(err)
	}
	check(t, m.Close())
	s.expireDeadlines("p/")
	var sweeps atomic.Int32
	config.Store = sweptStore{s.store, &sweeps}
	mustOpen(t, config)
	for _, down := range []bool{false, true} {
		unlisted.Store(down)
		before := sweeps.Load()
		testutil.Eventually(t, "a whole sweep", func() bool { return sweeps.Load() >= before+2 })
		if left := s.records("p/"); len(left) != 1 || !left[0].Expiry.IsZero() {
			t.Fatalf("resource unavailable: %v; records: %v", down, left)
		}
	}
	b.failWith(nil)
	want(t, a, b, 0, 1)
}

type sweptStore struct {
	*client.Client
	sweeps *atomic.Int32
}

func (s sweptStore) All(ctx context.Context, prefix string) iter.Seq2[client.Item, error] {
	s.sweeps.Add(1)
	return s.Client.All(ctx, prefix)
}
