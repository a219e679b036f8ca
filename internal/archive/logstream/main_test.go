package logstream_test

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb/internal/archive/logstream"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func dial(t *testing.T, addr string) net.Conn {
	t.Helper()
	conn, err := network.Default.Dial(t.Context(), addr)
	testutil.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn
}

func connect(t *testing.T, addr string) *logstream.Conn {
	t.Helper()
	return logstream.New(dial(t, addr), testutil.Timeout)
}

func statusOf(t *testing.T, addr string) logstream.Status {
	t.Helper()
	conn := dial(t, addr)
	defer conn.Close()
	status, err := logstream.New(conn, testutil.Timeout).Status()
	testutil.Must(t, err)
	return status
}

// A writer is a client of memcached's protocol.
type writer struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
	keys []string // that it has stored, in order
}

func newWriter(t *testing.T, addr string) *writer {
	conn := dial(t, addr)
	return &writer{t: t, conn: conn, in: bufio.NewReader(conn)}
}

// ask sends lines, and checks the last line of the reply, which has so many.
func (w *writer) ask(request string, lines int, want string) {
	w.t.Helper()
	fmt.Fprintf(w.conn, "%s\r\n", request)
	var line string
	var err error
	for ; lines > 0 && err == nil; lines-- {
		line, err = w.in.ReadString('\n')
	}
	if !strings.HasPrefix(line, want) {
		w.t.Errorf("%.40q: got %q, %v; want %s", request, line, err, want)
	}
}

func (w *writer) set(key string, size int) {
	w.t.Helper()
	w.ask(fmt.Sprintf("set %s 0 0 %d\r\n%s", key, size, strings.Repeat("v", size)), 1, "STORED")
	w.keys = append(w.keys, key)
}

func (w *writer) setMany(prefix string, n, size int) {
	w.t.Helper()
	for i := range n {
		w.set(fmt.Sprint(prefix, i), size)
	}
}

// keepWriting stores new keys until stop is called.
func (w *writer) keepWriting(prefix string, size int) (stop func()) {
	quit, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; !w.t.Failed(); i++ {
			select {
			case <-quit:
				return
			case <-time.After(10 * time.Millisecond):
				w.set(fmt.Sprint(prefix, i), size)
			}
		}
	}()
	return func() {
		close(quit)
		<-done
	}
}

// A reader follows a log, and checks the order of its records.
type reader struct {
	t      *testing.T
	socket net.Conn
	conn   *logstream.Conn
	cursor logstream.Cursor

	records []record
	puts    map[string][]record // by key
}

type record struct {
	store.Record
	position uint64
	shard    int
}

// follow starts at the current position.
func follow(t *testing.T, addr string) *reader {
	t.Helper()
	r := &reader{t: t, puts: map[string][]record{}}
	testutil.Must(t, r.open(addr, nil))
	return r
}

func (r *reader) open(addr string, after *logstream.Cursor) error {
	r.socket = dial(r.t, addr)
	r.conn = logstream.New(r.socket, testutil.Timeout)
	start, err := r.conn.Watch("", after)
	if err == nil {
		r.cursor = start
	}
	return err
}

// resume continues on a new connection.
func (r *reader) resume(addr string) error {
	r.socket.Close()
	return r.open(addr, &r.cursor)
}

func (r *reader) next() error {
	page, err := r.conn.Next()
	if err != nil {
		return err
	}
	for _, raw := range page.Records {
		parsed, err := store.ParseRecord(append([]byte(nil), raw.Data...))
		if err != nil {
			return err
		}
		next := record{parsed, raw.Position, raw.Shard}
		if n := len(r.records); n > 0 {
			last := r.records[n-1]
			if cmp.Or(cmp.Compare(last.position, next.position), cmp.Compare(last.shard, next.shard)) >= 0 {
				return fmt.Errorf("record %d of shard %d follows %d of %d", next.position, next.shard, last.position, last.shard)
			}
		}
		if parsed.Effects[0].Kind == store.Silent {
			return fmt.Errorf("record %d belongs to a move", next.position)
		}
		r.records = append(r.records, next)
		for _, e := range parsed.Effects {
			if e.Kind == store.Put {
				r.puts[string(e.Key)] = append(r.puts[string(e.Key)], next)
			}
		}
	}
	r.cursor = page.Cursor
	return nil
}

// catchUp reads up to the present position of a server.
func (r *reader) catchUp(addr string) {
	r.t.Helper()
	for goal := statusOf(r.t, addr).Position; r.cursor.Position < goal; {
		testutil.Must(r.t, r.next())
	}
}

// keepReading reads in the background. finish returns when it has reached the position of a server.
func (r *reader) keepReading() (finish func(addr string)) {
	quit, result := make(chan struct{}), make(chan error, 1)
	go func() {
		var err error
		for err == nil {
			select {
			case <-quit:
				result <- nil
				return
			default:
				err = r.next()
			}
		}
		result <- err
	}()
	return func(addr string) {
		r.t.Helper()
		close(quit)
		testutil.Must(r.t, <-result)
		r.catchUp(addr)
	}
}

// wantOnce checks that each key was stored by one record.
func (r *reader) wantOnce(keys []string) {
	r.t.Helper()
	for _, key := range keys {
		if n := len(r.puts[key]); n != 1 {
			r.t.Fatalf("%s was stored by %d records", key, n)
		}
	}
}

// shardsWith returns how many records of each shard have an effect of a kind.
func (r *reader) shardsWith(kind store.Kind) map[int]int {
	counts := map[int]int{}
	for _, record := range r.records {
		for _, e := range record.Effects {
			if e.Kind == kind {
				counts[record.shard]++
				break
			}
		}
	}
	return counts
}

func wantError(t *testing.T, err, kind error, text string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Fatalf("got the error %v; want %q with %q", err, kind, text)
	}
}
