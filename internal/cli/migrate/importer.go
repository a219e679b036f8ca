// Package migrate moves items between servers. It writes and parses the JSON lines of an
// export, reads a running memcached, and stores items in batches with retries.
package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/textio"
	"weensydb/store"
	"weensydb/wire"
)

// An importer stores items in a server. One batch is sent while the next is collected.
type importer struct {
	target   *pipeline
	weensyDB bool           // the target is one
	policy   store.Eviction // of the target; any for memcached and a cache
	tally    *Tally
	tokens   tokens        // only the sending goroutine changes it
	over     chan struct{} // closed when the sending goroutine has ended

	mu       sync.Mutex // guards the rest
	changed  sync.Cond
	batch    []queuedItem
	keys     map[string]bool // of items in batch with several requests, which a later line must wait for
	size     int             // of batch, in bytes
	finished bool
	lost     error // why sending has stopped
}

// A queuedItem has the requests that remain to store an item. Each is sent only after
// the one before has succeeded.
type queuedItem struct {
	name      itemName
	requests  [][]byte
	token     uint64 // its CAS token, or 0 if it gets a new one
	shortened bool   // its expiry is beyond the protocol's range
}

// Limits of a batch.
const (
	maxBatchItems = 1024
	maxBatchSize  = 4 << 20 // bytes; the last item may exceed it
)

func newImporter(c *remote.Client, t *Tally) *importer {
	i := &importer{target: newPipeline(c), weensyDB: c.IsWeensyDB(), policy: evictionPolicy(c), tally: t, tokens: newTokens(c), over: make(chan struct{}), keys: map[string]bool{}}
	i.changed.L = &i.mu
	go i.send()
	return i
}

// evictionPolicy returns which items the server evicts. Older versions report only whether it does.
func evictionPolicy(c *remote.Client) store.Eviction {
	if !c.IsWeensyDB() {
		return store.EvictAny
	}
	if evicts, _ := statisticText(c, "settings", "evictions"); evicts == "off" {
		return store.EvictNone
	}
	if name, _ := statisticText(c, "settings", "eviction_policy"); name == store.EvictExpiring.String() {
		return store.EvictExpiring
	}
	return store.EvictAny
}

// put queues a copy of an item. An error means that the connection is lost.
func (i *importer) put(it *movedItem, name itemName) error {
	exptime, expired, late := it.exptime(unixMilli())
	switch {
	case expired:
		i.tally.expire()
		return nil
	case !i.weensyDB && !memcachedCanCarry(it.key):
		i.tally.misread(name, errLongKey)
		return nil
	}
	it.cas = i.tokens.keep(it.cas)
	item := queuedItem{name, it.requests(exptime), it.cas, late}
	i.mu.Lock()
	defer i.mu.Unlock()
	for i.lost == nil && (len(i.batch) >= maxBatchItems || i.size >= maxBatchSize || i.keys[name.key]) {
		i.changed.Wait()
	}
	i.batch, i.size, i.keys[name.key] = append(i.batch, item), i.size+len(it.value), len(item.requests) > 1
	i.changed.Broadcast()
	return i.lost
}

// finish waits until all queued items are acknowledged. It returns the error of the
// connection, or else err.
func (i *importer) finish(err error) error {
	i.mu.Lock()
	i.finished = true
	i.mu.Unlock()
	i.changed.Broadcast()
	<-i.over
	return cmp.Or(i.lost, err)
}

func (i *importer) send() {
	defer close(i.over)
	for batch := i.nextBatch(nil); len(batch) > 0; {
		batch = i.nextBatch(i.store(batch))
	}
}

// nextBatch records the result of the last batch and waits for another. It returns nil at the end.
func (i *importer) nextBatch(result error) (batch []queuedItem) {
	i.mu.Lock()
	defer i.mu.Unlock()
	defer i.changed.Broadcast()
	if i.lost = result; i.lost != nil {
		return nil
	}
	for len(i.batch) == 0 && !i.finished {
		i.changed.Wait()
	}
	batch, i.batch, i.size = i.batch, nil, 0
	clear(i.keys)
	return batch
}

func (i *importer) store(batch []queuedItem) error {
	if err := i.tokens.advance(i.target.client, batch); err != nil {
		return err
	}
	var unfinished []queuedItem
	calls := make([]batchCall, len(batch))
	stored := make(map[string]int, len(batch)) // by key, the last index that the server accepted
	for n, it := range batch {
		calls[n] = batchCall{request: it.requests[0], done: func(r *wire.Reply) error {
			switch {
			case r.Kind != wire.ReplyMetaHeader:
				i.refused(it.name, string(r.Line))
				return nil
			case len(it.requests) > 1:
				unfinished = append(unfinished, queuedItem{it.name, it.requests[1:], it.token, it.shortened})
			default:
				i.tally.store()
				if it.shortened {
					i.tally.shorten()
				}
			}
			stored[it.name.key] = n
			return nil
		}, superseded: func() bool { // a retry must not overwrite a later line
			replaced := stored[it.name.key] > n
			if replaced {
				i.tally.store()
			}
			return replaced
		}}
	}
	if err := i.target.run(calls); err != nil || len(unfinished) == 0 {
		return err
	}
	return i.store(unfinished)
}

// refused reports the target's final refusal of an item. When a cache cannot allocate
// an item, it deletes the old one so as not to serve stale data.
func (i *importer) refused(name itemName, reply string) {
	deletes := strings.Contains(reply, "too large") || strings.Contains(reply, "out of memory")
	switch {
	case deletes && i.policy == store.EvictAny:
		i.tally.count(&i.tally.deleted)
		reply += "; the cache deletes any earlier value of this key"
	case deletes && i.policy == store.EvictExpiring:
		reply += "; the server deletes an earlier value of this key if that has a TTL"
	}
	i.tally.refuse(name, reply)
}

// itemName is how an item is called when something is wrong with it.
type itemName struct {
	line int64 // 0: it comes from no file
	key  string
}

func (n itemName) String() string {
	switch {
	case n.line == 0:
		return fmt.Sprintf("key %.251q", n.key)
	case n.key == "":
		return fmt.Sprintf("line %d", n.line)
	}
	return fmt.Sprintf("line %d, key %.251q", n.line, n.key)
}

// Tally counts the outcomes of an import and prints its first failures to Out.
type Tally struct {
	mu      sync.Mutex // guards the rest
	Out     io.Writer  // where failures are told
	stored  int64
	expired int64
	short   int64 // stored, to expire earlier than they should
	gone    int64 // deleted, evicted or expired before they could be read
	large   int64 // too large for the server
	refused int64 // for other reasons
	unread  int64 // could not be read
	Evicted int64 // by the target during the import
	deleted int64 // refusals at which the target deleted the key, if it existed
}

func (t *Tally) store()   { t.count(&t.stored) }
func (t *Tally) expire()  { t.count(&t.expired) }
func (t *Tally) shorten() { t.count(&t.short) }
func (t *Tally) miss()    { t.count(&t.gone) }

func (t *Tally) count(n *int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*n++
}

// refuse counts an item that the server has refused.
func (t *Tally) refuse(name itemName, reply string) {
	n := &t.refused
	if strings.Contains(reply, "too large") {
		n = &t.large
	}
	t.fail(n, name, reply)
}

// misread counts an item that cannot be read, or that no server would take.
func (t *Tally) misread(name itemName, why error) { t.fail(&t.unread, name, why.Error()) }

func (t *Tally) fail(n *int64, name itemName, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*n++
	switch told := t.failuresLocked(); {
	case told <= exit.MaxTold:
		fmt.Fprintf(t.Out, "weensydb: %s: %s\n", textio.Excerpt(name.String(), 2*exit.MaxExcerpt), textio.Excerpt(why, exit.MaxExcerpt))
	case told == exit.MaxTold+1:
		fmt.Fprintln(t.Out, "weensydb: further failures are counted but not shown")
	}
}

func (t *Tally) failuresLocked() int64 { return t.large + t.refused + t.unread }

// Report prints the counts. If any item failed, it returns an exit.Failure without text,
// since the reasons have been printed.
func (t *Tally) Report(out io.Writer) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, err := fmt.Fprintln(out, textio.Plural(t.stored, "item", "items"), "imported")
	for _, l := range []struct {
		n    int64
		text string
	}{
		{t.expired, "left out: expired"},
		{t.gone, "left out: gone before they could be read"},
		{t.short, "of those imported expire on 2038-01-19, the latest expiry that the protocol supports"},
		{t.Evicted, "evicted by the cache during the import, possibly imported ones: raise its --memory"},
		{t.large, "not imported: too large for the server"},
		{t.refused, "not imported: refused by the server"},
		{t.unread, "not imported: not readable"},
		{t.deleted, "of those not imported made the cache delete any earlier value of the key, even one counted as imported"},
	} {
		if l.n > 0 {
			fmt.Fprintln(out, l.n, l.text)
		}
	}
	if t.failuresLocked() > 0 {
		return &exit.Failure{Code: exit.CodeRefused, Err: nil}
	}
	return err
}

// Evictions returns how many items a WeensyDB server has evicted, or 0 if that is
// unknown.
func Evictions(c *remote.Client) (n int64) {
	if c.IsWeensyDB() {
		n, _ = statistic(c, "", "evictions")
	}
	return n
}

// ended adds to an error how far the import came before it.
func (t *Tally) ended(err error) error {
	if err == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return errors.Join(err, fmt.Errorf("the import ended early: %s imported; it is safe to run it again", textio.Plural(t.stored, "item", "items")))
}
