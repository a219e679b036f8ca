package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/wire"
)

// A memcachedSource reads all items of a running memcached: first the list of the
// keys, into a file, and then the items. While memcached lists keys it holds locks
// whenever the reader is slow, and would keep its other clients waiting, us among
// them; so nobody may be slower than the disk.
type memcachedSource struct {
	list, items *client
	keys        *os.File // the beginnings of the lines of the list: "key=K exp=T"
	count       int64
	timed       bool  // some expire
	behind      int64 // see readClock
	byLRU       bool  // the keys were listed along the LRU queues
}

type listedKey struct {
	key    string
	expiry int64 // Unix ms by the clock of this machine, when it was listed; or store.Never
}

// askedKeys is how many items are asked for at once.
const askedKeys = 512

// moveMemcached imports the items of a memcached.
func (s *session) moveMemcached(c *importCommand, conn *client, t *tally) error {
	m, err := openMemcached(c.FromMemcached, c.Timeout)
	if err != nil {
		return err
	}
	defer m.close()
	if err := m.listKeys(s.newCountBar("listing keys")); err != nil {
		return err
	}
	if m.byLRU {
		fmt.Fprintln(s.stderr, "weensydb: warning: this memcached lists keys in LRU order and can omit items that are in use; stop its clients or import again")
	}
	if err := m.readClock(); err != nil {
		return err
	}
	to := newImporter(conn, t)
	return t.ended(to.finish(m.move(to, s.newCountBar("importing"))))
}

// newCountBar is a bar that counts items.
func (s *session) newCountBar(doing string) *progress {
	bar := newProgress(doing, s.stderr, slog.New(slog.DiscardHandler))
	bar.items = true
	return bar
}

func openMemcached(addr string, timeout time.Duration) (*memcachedSource, error) {
	m := &memcachedSource{}
	for _, c := range []**client{&m.list, &m.items} {
		conn, err := dialRetrying(addr, timeout)
		if err != nil {
			if m.list != nil {
				m.list.close()
			}
			return nil, fmt.Errorf("--from-memcached: %w", err)
		}
		conn.in = slices.Grow(conn.in, 256<<10)
		if *c = conn; conn.dialect != wire.Memcache {
			conn.close()
			return nil, misused("--from-memcached %s speaks the WeensyDB dialect; give the address of the memcache listener", addr)
		}
	}
	var err error
	if m.keys, err = os.CreateTemp("", "weensydb-keys-*"); err == nil {
		os.Remove(m.keys.Name()) // so that a signal leaves nothing; Windows refuses until close
	}
	return m, err
}

func (m *memcachedSource) close() {
	m.list.close()
	m.items.close()
	m.keys.Close()
	os.Remove(m.keys.Name())
}

// listKeys has memcached list its keys. By its hash table it lists each once; older
// versions know only the way along the queues of eviction, in which an item may
// overtake the reader.
func (m *memcachedSource) listKeys(bar *progress) error {
	defer bar.end()
	return m.list.retry(func() error {
		if !m.byLRU {
			if err := m.dump("lru_crawler metadump hash\r\n", bar); err != errUnknownWay {
				return err
			}
			m.byLRU = true
		}
		return m.dump("lru_crawler metadump all\r\n", bar)
	})
}

// errUnknownWay: the server does not list its keys in this way.
var errUnknownWay = errors.New("lru_crawler metadump is not known")

func (m *memcachedSource) dump(request string, bar *progress) error {
	m.count = 0
	if err := m.keys.Truncate(0); err != nil { // a retry lists all keys again
		return err
	}
	to := bufio.NewWriterSize(io.NewOffsetWriter(m.keys, 0), 256<<10)
	r, err := m.dumpBegins(request)
	for ; err == nil && r.Kind == wire.ReplyDumped; r, err = m.list.receive() {
		words := bytes.SplitN(r.Line, []byte(" "), 3)
		line := bytes.Join(words[:min(2, len(words))], []byte(" "))
		if _, err := to.Write(append(line, '\n')); err != nil {
			return err
		}
		m.timed = m.timed || len(words) > 1 && string(words[1]) != "exp=-1"
		m.count++
		bar.show(m.count, -1)
	}
	if err != nil {
		return err
	}
	if r.Kind != wire.ReplyEnd {
		return refused("%s: the list of keys ends with %w", m.list.addr, replyError(r.Line))
	}
	return to.Flush()
}

// dumpBegins asks for a list and returns its first line.
func (m *memcachedSource) dumpBegins(request string) (*wire.Reply, error) {
	r, err := m.list.roundTrip([]byte(request))
	if err == nil && r.Kind == wire.ReplyOK {
		r, err = m.list.receive()
	}
	switch {
	case errors.Is(err, wire.ErrReply):
		return m.refusal(err)
	case err == nil && r.Kind != wire.ReplyDumped && r.Kind != wire.ReplyEnd:
		return nil, refused("%s does not list its keys: %w", m.list.addr, replyError(r.Line))
	}
	return r, err
}

// refusal takes a line that only this request is answered with.
func (m *memcachedSource) refusal(err error) (*wire.Reply, error) {
	line, _, _ := bytes.Cut(m.list.in[m.list.start:], []byte("\r\n"))
	m.list.start, m.list.broken = min(m.list.start+len(line)+2, len(m.list.in)), false
	switch word, _, _ := strings.Cut(string(line), " "); word {
	case "BADCLASS":
		return nil, errUnknownWay
	case "NOTSTARTED": // there are no items
		return &wire.Reply{Kind: wire.ReplyEnd}, nil
	}
	return nil, err
}

// listed takes a line of the list apart.
func (m *memcachedSource) listed(line []byte) (l listedKey, err error) {
	if l.key, err = dumpedKey(line); err != nil {
		return l, fmt.Errorf("a key in the list cannot be read: %w", err)
	}
	_, word, _ := strings.Cut(string(line), " exp=")
	if at, err := strconv.ParseInt(word, 10, 64); err == nil && at > 0 {
		l.expiry = at*1000 + m.behind
	}
	return l, nil
}

// move fetches the listed items in batches and passes them on.
func (m *memcachedSource) move(to *importer, bar *progress) error {
	defer bar.end()
	source := newPipeline(m.items)
	lines := bufio.NewScanner(m.keys) // dump has not moved the file offset
	for done := int64(0); ; bar.show(done, m.count) {
		var calls []batchCall
		for asked := unixMilli(); len(calls) < askedKeys && lines.Scan(); done++ {
			l, err := m.listed(lines.Bytes())
			if err != nil {
				return err
			}
			key := []byte(l.key)
			if !canCarry(key) || !m.items.isWeensyDB() && !memcachedCanCarry(key) {
				to.tally.misread(itemName{key: l.key}, errLongKey)
				continue
			}
			calls = append(calls, batchCall{request: appendFetch(nil, key), done: func(r *wire.Reply) error { return l.take(r, asked, to) }})
		}
		if len(calls) == 0 {
			return lines.Err()
		}
		if err := source.run(calls); err != nil {
			return err
		}
	}
}

// take handles the reply for a key that was requested at the time asked, in Unix ms.
func (l listedKey) take(r *wire.Reply, asked int64, to *importer) error {
	name := itemName{key: l.key}
	switch r.Kind {
	case wire.ReplyMetaMiss:
		to.tally.miss()
	case wire.ReplyMetaValue:
		it, err := fetched(l, r, asked, unixMilli())
		if err != nil {
			to.tally.misread(name, err)
			return nil
		}
		return to.put(&it, name)
	default:
		to.tally.misread(name, errors.New(string(r.Line)))
	}
	return nil
}
