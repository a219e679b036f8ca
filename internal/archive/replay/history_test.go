package replay

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
)

// A memory is an archive.Store.
type memory struct {
	mu      sync.Mutex
	objects map[string][]byte
	onOpen  func(name string) // or nil; it is called with mu locked
}

func newMemory() *memory { return &memory{objects: map[string][]byte{}} }

func (m *memory) Create(ctx context.Context, name string, data []byte) error {
	return m.Upload(ctx, name, bytes.NewReader(data), 0)
}

func (m *memory) Upload(_ context.Context, name string, from io.Reader, _ int64) error {
	data, err := io.ReadAll(from)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.objects[name] = data
	return err
}

func (m *memory) Open(_ context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.onOpen != nil {
		m.onOpen(name)
	}
	data, ok := m.objects[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(io.NewSectionReader(bytes.NewReader(data), offset, length)), nil
}

func (m *memory) List(_ context.Context, dir, after string) iter.Seq2[string, error] {
	m.mu.Lock()
	defer m.mu.Unlock()
	names := map[string]bool{}
	for name := range m.objects {
		rest, ok := strings.CutPrefix(name, strings.TrimPrefix(dir+"/", "/"))
		if rest, _, _ = strings.Cut(rest, "/"); ok && rest > after {
			names[rest] = true
		}
	}
	return func(yield func(string, error) bool) {
		for _, name := range slices.Sorted(maps.Keys(names)) {
			if !yield(name, nil) {
				return
			}
		}
	}
}

func (m *memory) Delete(_ context.Context, name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.objects, name)
	return nil
}

// A history writes the archive of a database, as an archiver would.
type history struct {
	*archive.Database
	t          testing.TB
	recipients archive.Recipients
	open       archive.Builder
	position   uint64 // of the last record
}

func newHistory(t testing.TB) *history { return newDatabase(t, newMemory(), 1) }

func newDatabase(t testing.TB, s archive.Store, identity uint64) *history {
	h := &history{t: t, Database: &archive.Database{Store: s, Identity: fmt.Sprintf("%016x", identity)}}
	h.open.Header = archive.Header{Identity: h.Identity, Number: 1, Run: 1}
	return h
}

func (h *history) objects() map[string][]byte { return h.Store.(*memory).objects }

func (h *history) segment(n uint64) string { return fmt.Sprintf("%s/log/%012d", h.Identity, n) }

// newRun continues after a gap, at a position.
func (h *history) newRun(position uint64) (run uint64) {
	run = h.open.Number
	h.position = position
	h.open = archive.Builder{Header: archive.Header{Identity: h.Identity, Number: run, Run: run, After: position}}
	return run
}

// log adds a record at the next position, and returns that.
func (h *history) log(shard int, now int64, effects ...[]byte) uint64 {
	h.add(archive.Record{Position: h.position + 1, Shard: shard, Data: recordAt(now, effects...)})
	return h.position
}

func (h *history) add(r archive.Record) {
	h.position = r.Position
	testutil.Must(h.t, h.open.Add(r))
}

// seal stores a segment that is complete at a time.
func (h *history) seal(now int64) { h.sealWith(archive.Mark{Time: now, Position: h.position}) }

func (h *history) sealWith(complete archive.Mark) {
	h.open.Through = h.position
	h.open.Complete = complete
	data, err := h.open.Seal(h.recipients)
	testutil.Must(h.t, err)
	testutil.Must(h.t, h.Append(h.t.Context(), &h.open.Header, data))
	h.open = archive.Builder{Header: h.open.Next()}
}

// base stores one of the present position, for the next segment to name. It has effects with the positions 1, 2
// and so on.
func (h *history) base(now, ended int64, effects ...[]byte) archive.Base {
	var block []byte
	for i, effect := range effects {
		block = appendItem(block, uint64(i+1), effect)
	}
	return h.upload(store.Image{Position: h.position, Clock: now}, ended, func(write func([]byte) error) error {
		if block == nil {
			return nil
		}
		return write(block)
	})
}

func appendItem(block []byte, position uint64, effect []byte) []byte {
	record := recordAt(0, effect)
	block = binary.AppendUvarint(block, position)
	block = binary.AppendUvarint(block, uint64(len(record)))
	return append(block, record...)
}

func (h *history) upload(image store.Image, ended int64, produce func(func([]byte) error) error) archive.Base {
	b := archive.Base{Segment: h.open.Number, Position: image.Position, Began: image.Clock, Time: image.Clock, Ended: ended}
	backup := wal.Backup{Identity: 1, Position: image.Position, Positions: image.Position, Meta: image.AppendTo(nil)}
	write := func(to io.Writer) error { return wal.WriteBackup(to, backup, produce) }
	testutil.Must(h.t, h.UploadBase(h.t.Context(), &b, h.recipients, write))
	h.open.Base = b
	return b
}

// These return encoded effects and records.

func recordAt(now int64, effects ...[]byte) []byte {
	return append(binary.AppendUvarint(nil, uint64(now)), slices.Concat(effects...)...)
}

func encode(e store.Effect) []byte {
	return (&store.Record{Effects: []store.Effect{e}}).AppendTo(nil)[1:]
}

func put(key, value string) []byte { return putUntil(key, value, store.Never) }

func putUntil(key, value string, expiry int64) []byte {
	empty := encode(store.Effect{Kind: store.Put, Key: []byte(key), Item: store.Item{ID: 1, Expiry: expiry}, FreshCAS: true})
	return append(binary.AppendUvarint(empty[:len(empty)-1], uint64(len(value))), value...)
}

func named(kind store.Kind, key string) []byte {
	return encode(store.Effect{Kind: kind, Key: []byte(key)})
}

func timed(kind store.Kind, ms int64) []byte {
	return encode(store.Effect{Kind: kind, Item: store.Item{Expiry: ms}})
}

func send(body string) []byte {
	return (&lock.Effect{Kind: lock.Sent, Names: []string{"box"}, ID: "id", Body: []byte(body)}).AppendTo(nil)
}

var flushNow = encode(store.Effect{Kind: store.FlushIt})

// A restored is a backup that has been loaded into a Table.
type restored struct {
	*Result
	info  wal.SnapshotInfo
	image store.Image
	content
}

// A content has the items by key and the messages by number, as far as a restore keeps them. A delayed message
// ends with @END/LENGTH.
type content struct {
	items    map[string]item
	messages map[uint64]string
}

type item struct {
	store.Item
	value string
}

func newTable(log store.Log) (table *store.Table, free func()) {
	arena := store.NewArena(64<<20, 0)
	mailboxes := &lock.Options{MaxMessages: 1 << 20, MaxBytes: 1 << 30}
	return store.New(store.Options{Log: log, Arena: arena, MaxItemSize: 1 << 20, Mailboxes: mailboxes}), arena.Close
}

// contentOf omits the items that have expired at a time.
func contentOf(table *store.Table, now int64) content {
	c := content{map[string]item{}, map[uint64]string{}}
	visit := func(position uint64, r *store.Record) {
		switch e := &r.Effects[0]; {
		case e.Kind == sent:
			c.messages[position] = string(e.Lock.Body)
		case e.Kind == enqueued && e.Lock.Until == 0:
			c.messages[position] = string(e.Lock.Body)
		case e.Kind == enqueued:
			c.messages[position] = fmt.Sprintf("%s@%d/%d", e.Lock.Body, e.Lock.Until, e.Lock.TTL)
		case e.Kind == store.Put && (e.Item.Expiry == store.Never || e.Item.Expiry > now):
			found := item{e.Item, string(e.AppendValue(nil))}
			found.Fetched, found.LastAccess = false, 0
			c.items[string(e.Key)] = found
		}
	}
	table.Snapshot(0, store.Sink{Item: visit, Room: func() bool { return true }, Await: func() {}})
	return c
}

func (c content) equals(other content) bool {
	return maps.Equal(c.items, other.items) && maps.Equal(c.messages, other.messages)
}

// String lists the items as key=value, and then the messages.
func (c content) String() string {
	var words []string
	for _, key := range slices.Sorted(maps.Keys(c.items)) {
		words = append(words, key+"="+c.items[key].value)
	}
	for _, number := range slices.Sorted(maps.Keys(c.messages)) {
		words = append(words, "#"+c.messages[number])
	}
	return strings.Join(words, " ")
}

// load loads a backup as a server does.
func load(t testing.TB, backup []byte, result *Result) *restored {
	t.Helper()
	table, free := newTable(store.NewCounter(0))
	defer free()
	info, meta, err := wal.ReadSnapshot(bytes.NewReader(backup), "backup", 1, func(block []byte) error {
		return store.Items(block, table.Restore)
	})
	testutil.Must(t, errors.Join(err, info.CheckRestorable()))
	image, err := store.ParseImage(meta)
	testutil.Must(t, errors.Join(err, table.Resume(image)))
	r := &restored{result, info, image, contentOf(table, 0)}
	if int64(len(r.items)) != r.Items || int64(len(r.messages)) != r.Messages {
		t.Fatalf("the backup has %v, and the result is %+v", r.content, result)
	}
	if hasDelay := strings.Contains(r.content.String(), "@"); info.Raised != hasDelay {
		t.Fatalf("the backup has %v, and Raised is %t", r.content, info.Raised)
	}
	return r
}

// Unless a test says otherwise, its times are a few seconds after 1970, and this is the present.
const present = 100_000

func restoreFrom(t testing.TB, o Options, databases ...*archive.Database) (*restored, error) {
	t.Helper()
	if o.Now.IsZero() {
		o.Now = time.UnixMilli(present)
	}
	var backup bytes.Buffer
	result, err := Restore(t.Context(), databases, &backup, o)
	if err == nil {
		return load(t, backup.Bytes(), result), nil
	}
	if backup.Len() > 0 {
		t.Errorf("%d bytes were written before the error %v", backup.Len(), err)
	}
	return nil, err
}

func (h *history) want(target Target, content string) *restored {
	h.t.Helper()
	return h.wantWith(Options{Target: target}, content)
}

func (h *history) wantWith(o Options, content string) *restored {
	h.t.Helper()
	r, err := restoreFrom(h.t, o, h.Database)
	if err != nil {
		h.t.Fatalf("%v: %v", o.Target, err)
	}
	if r.content.String() != content {
		h.t.Fatalf("%v has %q, want %q", o.Target, r.content, content)
	}
	return r
}

func (h *history) wantError(o Options, reason error) error {
	h.t.Helper()
	r, err := restoreFrom(h.t, o, h.Database)
	if err == nil {
		h.t.Fatalf("%v has %q, want the error %q", o.Target, r.content, reason)
	}
	if reason != nil && !errors.Is(err, reason) {
		h.t.Fatalf("%v: got the error %q, want %q", o.Target, err, reason)
	}
	return err
}

func (h *history) wantAmbiguous(time int64, candidates ...Candidate) {
	h.t.Helper()
	refusal, _ := errors.AsType[*TargetError](h.wantError(Options{Target: AtTime(time)}, ErrAmbiguousTime))
	if !slices.Equal(refusal.Candidates, candidates) {
		h.t.Fatalf("the candidates are %v, want %v", refusal.Candidates, candidates)
	}
}
