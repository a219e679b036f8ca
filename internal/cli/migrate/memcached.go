package migrate

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// MemcachedSource reads all items of a running memcached: first the keys, into a
// temporary file, and then the items. memcached holds locks while it waits for a slow
// reader of the key list, which would block its other clients, including this one.
type MemcachedSource struct {
	list, items *remote.Client
	keys        *os.File // the beginnings of the lines of the list: "key=K exp=T"
	count       int64
	expected    int64 // an estimate of the final count, or 0
	timed       bool  // some expire
	behind      int64 // see ReadClock
	ByLRU       bool  // the keys were listed along the LRU queues
}

// Progress displays how many keys, items or messages have been processed.
//
// It is not an interface: converting a progress bar to one makes the linker keep all
// of the bar's methods, including an HTTP server.
type Progress struct {
	Show func(done, total int64) // a total below done is unknown
	End  func()
}

type listedKey struct {
	key    string
	expiry int64 // Unix ms by the clock of this machine, when it was listed; or store.Never
}

// askedKeys is how many items are asked for at once.
const askedKeys = 512

// OpenMemcached connects to the server whose items are to be read. Errors refer to it by
// label.
func OpenMemcached(label, addr string, security remote.Security, timeout time.Duration) (*MemcachedSource, error) {
	m := &MemcachedSource{}
	for _, c := range []**remote.Client{&m.list, &m.items} {
		conn, err := dial(addr, security, timeout)
		if err != nil {
			if m.list != nil {
				m.list.Close()
			}
			return nil, fmt.Errorf("%s: %w", label, err)
		}
		conn.Room = 256 << 10
		*c = conn
	}
	var err error
	if m.keys, err = os.CreateTemp("", "weensydb-keys-*"); err == nil {
		os.Remove(m.keys.Name()) // so that a signal leaves nothing; Windows refuses until close
	}
	return m, err
}

// Close closes the connections and removes the temporary file.
func (m *MemcachedSource) Close() {
	m.list.Close()
	m.items.Close()
	m.keys.Close()
	os.Remove(m.keys.Name())
}

// IsServerOf reports whether the source is the WeensyDB server at the other end of a TCP
// connection, which may have reached it through another address. If in doubt, it is not.
func (m *MemcachedSource) IsServerOf(conn *remote.Client) bool {
	if !m.list.IsWeensyDB() || !conn.IsWeensyDB() || conn.Conn.LocalAddr().Network() != "tcp" {
		return false
	}
	source, _ := statistic(m.list, "", "pid")
	if target, _ := statistic(conn, "", "pid"); source != target {
		return false
	}
	local := conn.Conn.LocalAddr().String()
	atTarget := listenersOf(conn, local)
	return slices.ContainsFunc(listenersOf(m.list, local), func(l string) bool { return slices.Contains(atTarget, l) })
}

// listenersOf returns the addresses at which a server has accepted connections from a client's address. That
// address alone identifies no connection, because the system uses one port for several destinations.
func listenersOf(server *remote.Client, client string) (listeners []string) {
	matches := false
	server.List(wire.Memcache.AppendStats(nil, "conns"), wire.ReplyStat, func(r *wire.Reply) error {
		if _, addr, ok := strings.Cut(string(r.Rest), ":addr "); ok {
			matches = strings.HasSuffix(addr, client)
		}
		if _, addr, ok := strings.Cut(string(r.Rest), ":listen_addr "); ok && matches {
			listeners = append(listeners, addr)
		}
		return nil
	})
	return listeners
}

// ListKeys fetches the key list. A walk of the hash table lists each key once. Older
// versions can only walk the LRU queues, where an item may overtake the reader.
func (m *MemcachedSource) ListKeys(bar Progress) error {
	defer bar.End()
	m.expected, _ = statistic(m.list, "", "curr_items") // the listing works without it
	return retry(m.list, func() error {
		if !m.ByLRU {
			if err := m.dump("lru_crawler metadump hash\r\n", bar); err != errUnknownWay {
				return err
			}
			m.ByLRU = true
		}
		return m.dump("lru_crawler metadump all\r\n", bar)
	})
}

// errUnknownWay: the server cannot list its keys in this way.
var errUnknownWay = errors.New("lru_crawler metadump is not supported")

func (m *MemcachedSource) dump(request string, bar Progress) error {
	m.count = 0
	if err := m.keys.Truncate(0); err != nil { // a retry lists all keys again
		return err
	}
	to := bufio.NewWriterSize(io.NewOffsetWriter(m.keys, 0), 256<<10)
	r, err := m.dumpBegins(request)
	for ; err == nil && r.Kind == wire.ReplyDumped; r, err = m.list.Receive() {
		words := bytes.SplitN(r.Line, []byte(" "), 3)
		line := bytes.Join(words[:min(2, len(words))], []byte(" "))
		if _, err := to.Write(append(line, '\n')); err != nil {
			return err
		}
		m.timed = m.timed || len(words) > 1 && string(words[1]) != "exp=-1"
		m.count++
		bar.Show(m.count, m.expected)
	}
	if err != nil {
		return err
	}
	if r.Kind != wire.ReplyEnd {
		return exit.Refused("%s: the key listing failed with %w", m.list.Addr, remote.ReplyError(r.Line))
	}
	return to.Flush()
}

// dumpBegins asks for a list and returns its first line.
func (m *MemcachedSource) dumpBegins(request string) (*wire.Reply, error) {
	r, err := m.list.RoundTrip([]byte(request))
	if err == nil && r.Kind == wire.ReplyOK {
		r, err = m.list.Receive()
	}
	switch {
	case errors.Is(err, wire.ErrReply):
		return m.refusal(err)
	case err == nil && r.Kind != wire.ReplyDumped && r.Kind != wire.ReplyEnd:
		return nil, exit.Refused("%s cannot list its keys: %w", m.list.Addr, remote.ReplyError(r.Line))
	}
	return r, err
}

// refusal takes a line that only this request is answered with.
func (m *MemcachedSource) refusal(err error) (*wire.Reply, error) {
	switch word, _, _ := strings.Cut(m.list.SkipLine(), " "); word {
	case "BADCLASS":
		return nil, errUnknownWay
	case "NOTSTARTED": // there are no items
		return &wire.Reply{Kind: wire.ReplyEnd}, nil
	}
	return nil, err
}

// listed takes a line of the list apart.
func (m *MemcachedSource) listed(line []byte) (l listedKey, err error) {
	if l.key, _, err = textconn.ListedKey(&wire.Reply{Line: line}); err != nil {
		return l, fmt.Errorf("invalid key in the key listing: %w", err)
	}
	_, word, _ := strings.Cut(string(line), " exp=")
	if at, err := strconv.ParseInt(word, 10, 64); err == nil && at > 0 {
		l.expiry = at*1000 + m.behind
	}
	return l, nil
}

// ImportItems stores the listed items through conn. Call it after ListKeys and ReadClock.
func (m *MemcachedSource) ImportItems(conn *remote.Client, t *Tally, bar Progress) error {
	to := newImporter(conn, t)
	return t.ended(to.finish(m.move(to, bar)))
}

// move fetches the listed items in batches and passes them on.
func (m *MemcachedSource) move(to *importer, bar Progress) error {
	defer bar.End()
	source := newPipeline(m.items)
	lines := bufio.NewScanner(m.keys) // dump has not moved the file offset
	for done := int64(0); ; bar.Show(done, m.count) {
		var keys []listedKey
		var requests [][]byte
		asked := unixMilli()
		for ; len(keys) < askedKeys && lines.Scan(); done++ {
			l, err := m.listed(lines.Bytes())
			if err != nil {
				return err
			}
			if !to.selects(l.key) {
				continue
			}
			key := []byte(l.key)
			if !m.items.IsWeensyDB() && !wire.FitsMemcached(key) {
				to.tally.misread(itemName{key: l.key}, errLongKey)
				continue
			}
			keys = append(keys, l)
			requests = append(requests, appendFetch(nil, key))
		}
		if len(keys) == 0 {
			return lines.Err()
		}
		take := func(n int, r *wire.Reply) error { return keys[n].take(r, asked, to) }
		if err := source.run(requestBatch{requests: requests, done: take}); err != nil {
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
