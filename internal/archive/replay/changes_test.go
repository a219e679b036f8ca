package replay

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"weensydb/internal/archive"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

const noEnd = math.MaxInt64

// wantListing checks the changes, and that the problems contain a text, or that there are none.
func (h *history) wantListing(since, until int64, want, problem string, others ...*archive.Database) {
	h.t.Helper()
	var words []string
	var problems string
	l := Listing{Since: since, Until: until, Problem: func(err error) { problems += err.Error() }}
	l.Visit = func(c *Change) error {
		word := recordkind.Table[c.Kind].Name + ":" + string(c.Key)
		if c.Kind == store.Put {
			word = fmt.Sprintf("%s=%s", c.Key, c.AppendValue(nil))
		}
		if c.Shard != nil {
			word += fmt.Sprint(*c.Shard)
		}
		words = append(words, word)
		return nil
	}
	_, _, err := l.Run(h.t.Context(), append(others, h.Database))
	testutil.Must(h.t, err)
	got := strings.Join(words, " ")
	if got != want || !strings.Contains(problems, problem) || problem == "" && problems != "" {
		h.t.Errorf("from %d to %d: got %q and %q, want %q and %q", since, until, got, problems, want, problem)
	}
}

func TestListingHasOnlyCommittedTransactions(t *testing.T) {
	for end, want := range map[store.Kind]string{store.Committed: "b=1 a=1", store.Aborted: ""} {
		c := newCluster(t)
		vote := c.log(1, 2000, prepare(clientAttempt, put("b", "1"))...)
		c.log(0, 2000, prepare("tx", decision(clientAttempt, vote), put("a", "1"))...)
		c.log(2, 2000, encode(store.Effect{Kind: store.Silent}), put("c", "moved"))
		c.seal(3000)
		c.log(0, 4000, named(end, "tx"))
		c.log(1, 4000, named(end, clientAttempt))
		c.seal(5000)
		c.wantListing(0, noEnd, want, "")
		c.wantListing(4000, 4000, want, "")
		c.wantListing(0, 3999, "", "")
		c.wantListing(4001, noEnd, "", "")
	}
}

func TestListingKeepsTheOrderOfAKey(t *testing.T) {
	c := newCluster(t)
	vote := c.log(1, 1500, prepare(attempt, put("b", "1"))...) // this shard's clock is slow
	c.log(0, 2000, decision(attempt, vote), put("a", "1"))
	c.log(0, 1999, put("a", "2"))
	c.log(1, 1501, named(store.Committed, attempt))
	c.log(1, 1502, put("b", "2"))
	c.log(2, 1999, put("c", "1"))
	c.seal(3000)
	c.wantListing(2000, noEnd, "b=1 a=1 a=2 b=2", "")
	c.wantListing(0, 1999, "c=1", "")
}

func TestListingOfFlushes(t *testing.T) {
	c := newCluster(t)
	c.log(0, 2000, prepare("tx", put("a", "1"))...)
	c.publish(2000, flushNow)
	c.install(1, 2000, flushNow)
	c.log(0, 2000, named(store.Committed, "tx"))
	c.log(0, 2000, flushNow)
	c.log(1, 2000, flushNow)
	c.seal(3000)
	c.wantListing(2000, noEnd, "flush: remove:a flush:0 flush:1", "")
}

func TestListingFindsAPromiseInTheBase(t *testing.T) {
	h := newHistory(t)
	h.newRun(10)
	promise := prepare("tx", put("a", "1"))
	h.base(1000, 1000, append(promise[0], promise[1]...))
	h.log(0, 2000, named(store.Committed, "tx"))
	h.seal(3000)
	h.wantListing(2000, noEnd, "a=1", "")
	h.wantListing(0, noEnd, "", "lacks the start of the transaction at position 11")

	for name, content := range h.objects() {
		if strings.Contains(name, "/base/") {
			h.objects()[name] = content[:len(content)/2]
		}
	}
	h.log(0, 4000, put("a", "2"))
	h.seal(5000)
	h.wantListing(4000, noEnd, "a=2", "")
	h.wantListing(2000, noEnd, "a=2", "lacks the start of the transaction at position 11")
}

func TestListingReportsWhatItLacks(t *testing.T) {
	h := newHistory(t)
	for i := int64(1); i <= 5; i++ {
		if i == 4 {
			h.newRun(1)
			h.open.Began = 3900
		}
		h.log(0, i*1000, put("a", fmt.Sprint(i)))
		h.seal(i*1000 + 100)
	}
	h.wantListing(0, noEnd, "a=1 a=2 a=3 a=4 a=5", "positions repeat")
	h.wantListing(0, 3000, "a=1 a=2 a=3", "")
	delete(h.objects(), h.segment(2))
	h.wantListing(0, 3000, "a=1 a=3", "is missing")
	h.wantListing(4000, noEnd, "a=4 a=5", "")
	h.objects()[h.segment(5)] = nil
	h.wantListing(4000, noEnd, "a=4", h.segment(5))
	h.objects()[h.segment(1)] = nil
	h.wantListing(0, 3000, "a=3", h.segment(1))
}

func TestListingNeverMixesDatabases(t *testing.T) {
	old := newHistory(t)
	old.log(0, 1000, put("a", "old"))
	old.seal(2000)
	h := newDatabase(t, old.Store, 2)
	h.open.Began = 3000
	h.log(0, 4000, put("a", "new"))
	h.seal(5000)
	h.wantListing(3000, noEnd, "a=new", "", old.Database)
	h.wantListing(0, 2000, "a=old", "", old.Database)
	l := Listing{Until: noEnd}
	if _, _, err := l.Run(t.Context(), []*archive.Database{old.Database, h.Database}); !errors.Is(err, ErrAmbiguousDatabase) {
		t.Errorf("got %v", err)
	}
	l.Since = 9000
	_, _, err := l.Run(t.Context(), []*archive.Database{old.Database, h.Database})
	if !strings.Contains(fmt.Sprint(err), "no database was archived") {
		t.Errorf("after both have ended: got %v", err)
	}
}
