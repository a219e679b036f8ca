// Package migrate moves items between servers. It writes and parses the JSON lines of an
// export, reads a running memcached, and stores items in batches with retries.
package migrate

import (
	"bytes"
	"cmp"
	"strings"
	"sync"

	"weensydb/internal/base/placeholder"
	"weensydb/internal/cli/remote"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// Options say which items an import stores.
type Options struct {
	Prefix   string   // only keys that begin with it
	Keys     *KeyList // only these keys, unless it is nil
	IfAbsent bool     // only keys that the target lacks
	DryRun   bool     // none: they are only counted

	Messages bool   // also the messages of a backup, for mailboxes whose names begin with Prefix
	ImportID string // imports of a backup with the same ID share their progress keys
}

// An importer stores items in a server. One batch is sent while the next is collected.
type importer struct {
	Options
	target   *pipeline
	weensyDB bool           // the target is one
	cluster  bool           // and a cluster
	policy   store.Eviction // of the target; any for memcached and a cache
	latest   int64          // the latest expiry time that the target accepts, in Unix seconds
	tally    *Tally
	backlog  *backlog      // nil unless messages are imported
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
	steps     []step
	token     uint64 // its CAS token, or 0 if it gets a new one
	shortened bool   // its expiry is beyond the target's range
	value     []byte // set by verification
}

// Limits of a batch.
const (
	maxBatchItems = 8192
	maxBatchSize  = 4 << 20 // bytes; the last item may exceed it
)

func newImporter(c *remote.Client, t *Tally) *importer {
	i := &importer{
		Options: t.Options, target: newPipeline(c), weensyDB: c.IsWeensyDB(), policy: evictionPolicy(c), tally: t,
		over: make(chan struct{}), keys: map[string]bool{}, latest: c.MaxExptime(),
	}
	// A single server that has closed the connection may have lost acknowledged items, so there that is an error.
	if i.cluster, i.lost = isCluster(c); i.cluster {
		c.ResendWrites()
	}
	if !i.DryRun {
		i.tokens = newTokens(c)
	}
	i.changed.L = &i.mu
	go i.send()
	return i
}

// isCluster fails only if the server has not answered. One that refuses the question counts as a single server.
func isCluster(c *remote.Client) (found bool, err error) {
	if !c.IsWeensyDB() {
		return false, nil
	}
	err = retry(c, func() error {
		r, err := c.RoundTrip(wire.Memcache.AppendIdentity(nil))
		if err != nil {
			return err
		} else if r.Kind != wire.ReplyIdentity {
			return remote.ReplyError(r.Line)
		}
		found = r.Number == 0
		return nil
	})
	if remote.IsUnknownOutcome(err) {
		return false, err
	}
	return found, nil
}

// evictionPolicy returns which items the server evicts.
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

// selects reports whether a key is to be imported, and otherwise counts it.
func (i *importer) selects(key string) bool {
	if i.Keys != nil && !i.Keys.match(key) {
		i.tally.count(&i.tally.unlisted)
		return false
	}
	selected := strings.HasPrefix(key, i.Prefix)
	if !selected {
		i.tally.count(&i.tally.unselected)
	}
	return selected
}

// put queues a copy of an item. An error means that the connection is lost.
func (i *importer) put(it *movedItem, name itemName) error {
	exptime, expired, late := it.exptime(unixMilli(), i.latest)
	switch {
	case !i.selects(name.key):
		return nil
	case expired:
		i.tally.expire()
		return nil
	case i.IfAbsent && it.won && placeholder.Is(it.flags, len(it.value), it.won, it.stale):
		i.tally.count(&i.tally.placeholders) // addSteps omits its mark, which would leave an empty value
		return nil
	case !i.weensyDB && !wire.FitsMemcached(it.key):
		i.tally.misread(name, errLongKey)
		return nil
	}
	it.cas = i.tokens.keep(it.cas)
	item := queuedItem{name: name, steps: i.steps(it, exptime), token: it.cas, shortened: late}
	i.mu.Lock()
	defer i.mu.Unlock()
	for i.lost == nil && (len(i.batch) >= maxBatchItems || i.size >= maxBatchSize || i.keys[name.key]) {
		i.changed.Wait()
	}
	i.batch = append(i.batch, item)
	i.size += len(it.value)
	if len(item.steps) > 1 {
		i.keys[name.key] = true
	}
	i.changed.Broadcast()
	return i.lost
}

// steps returns the requests for an item.
func (i *importer) steps(it *movedItem, exptime int64) []step {
	switch {
	case i.DryRun:
		return []step{it.lookup()}
	case i.IfAbsent && i.policy != store.EvictNone: // a write that it refuses would delete the existing item
		return append([]step{it.lookup()}, it.addSteps(exptime)...)
	case i.IfAbsent && i.cluster: // a repeated add cannot tell an existing item from its own
		return append([]step{it.probe()}, it.addSteps(exptime)...)
	case i.IfAbsent:
		return it.addSteps(exptime)
	}
	return it.setSteps(exptime, i.latest)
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
	for batch := i.nextBatch(i.lost); len(batch) > 0; {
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
	batch, i.batch, i.size = i.batch, make([]queuedItem, 0, len(i.batch)), 0
	clear(i.keys)
	return batch
}

func (i *importer) store(batch []queuedItem) error {
	if err := i.tokens.advance(i.target.client, batch); err != nil {
		return err
	}
	i.target.client.Resent = false
	var unfinished []queuedItem
	requests := make([][]byte, len(batch))
	for n := range batch {
		requests[n] = batch[n].steps[0].request
	}
	stored := storedKeys{batch: batch, recent: make([]int, 0, len(batch)), lastOf: map[string]int{}}
	done := func(n int, r *wire.Reply) error {
		it := &batch[n]
		if i.target.client.Resent && it.steps[0].kind == adds && r.Kind == wire.ReplyMetaNotStored {
			unfinished = append(unfinished, it.verification())
			return nil
		}
		if !i.accepted(it, r) {
			return nil
		}
		stored.recent = append(stored.recent, n)
		if len(it.steps) > 1 {
			unfinished = append(unfinished, it.after(r))
			return nil
		}
		i.tally.store()
		if it.shortened {
			i.tally.shorten()
		}
		return nil
	}
	superseded := func(n int) bool { // a retry must not overwrite a later line
		replaced := stored.last(batch[n].name.key) > n
		if replaced {
			i.tally.store()
		}
		return replaced
	}
	if err := i.target.run(requestBatch{requests, done, superseded}); err != nil || len(unfinished) == 0 {
		return err
	}
	return i.store(unfinished)
}

// storedKeys records which items of a batch the server has accepted. It hashes their keys only if there is a retry.
type storedKeys struct {
	batch  []queuedItem
	recent []int // indexes that are not in lastOf yet
	lastOf map[string]int
}

// last returns the index of the last accepted item with a key, or 0.
func (s *storedKeys) last(key string) int {
	for _, n := range s.recent {
		s.lastOf[s.batch[n].name.key] = n
	}
	s.recent = s.recent[:0]
	return s.lastOf[key]
}

// accepted reports whether the import of an item continues after the reply to its first step.
// Otherwise it counts the item.
func (i *importer) accepted(it *queuedItem, r *wire.Reply) bool {
	kind := it.steps[0].kind
	found := kind == looksUp && (r.Kind == wire.ReplyMetaDebug || r.Kind == wire.ReplyMetaExists)
	exists := found || kind == adds && r.Kind == wire.ReplyMetaNotStored
	foreign := kind == verifies && (r.Kind != wire.ReplyMetaValue || !bytes.Equal(r.Data, it.value))
	switch {
	case exists && i.IfAbsent, foreign:
		i.tally.count(&i.tally.existing)
		return false
	case exists:
		i.tally.count(&i.tally.overwritten)
	case kind == looksUp && (r.Kind == wire.ReplyMetaMiss || r.Kind == wire.ReplyMetaNotFound), kind == verifies:
	case kind == marksAdded && (r.Kind == wire.ReplyMetaExists || r.Kind == wire.ReplyMetaNotFound): // a client was faster
	case kind == looksUp:
		i.tally.refuse(it.name, string(r.Line))
		return false
	case r.Kind != wire.ReplyMetaHeader:
		i.refused(it.name, string(r.Line))
		return false
	}
	return true
}

// verification replaces a repeated add that has found an item, although the lookup before it had not. That item is either
// from an attempt whose reply was lost, or from a client, and its value tells which.
func (it queuedItem) verification() queuedItem {
	_, data, _ := bytes.Cut(it.steps[0].request, []byte("\r\n"))
	it.value = bytes.TrimSuffix(data, []byte("\r\n"))
	it.steps[0] = step{verifies, appendFetch(nil, []byte(it.name.key))}
	return it
}

// after returns what remains of an item after r, the reply to its first step.
func (it queuedItem) after(r *wire.Reply) queuedItem {
	it.steps = it.steps[1:]
	if next := &it.steps[0]; next.kind == marksAdded {
		next.request = withCondition(next.request, r.CAS)
	}
	return it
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
