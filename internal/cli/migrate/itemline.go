package migrate

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"weensydb/client"
	"weensydb/internal/backend"
	"weensydb/internal/base/placeholder"
	"weensydb/internal/base/textio"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// An itemLine is an item as a line of JSON: what export prints and import reads.
type itemLine struct {
	Position  uint64  `json:"position,omitempty"` // of its newest change; only inspect tells
	Accessed  string  `json:"accessed,omitempty"` // the same
	Time      string  `json:"time,omitempty"`     // only a changeLine has it
	Kind      string  `json:"kind,omitempty"`     // the same
	Key       *string `json:"key,omitempty"`
	KeyBase64 []byte  `json:"key_base64,omitempty"`
	dumpedItem
}

// An otherLine is what a snapshot says of a lock, a mailbox or a prepared transaction.
type otherLine struct {
	Position uint64 `json:"position"`
	DumpedEffect
	Effects []DumpedEffect `json:"effects,omitempty"` // of a prepared transaction: what it will do
}

// LineWriter prints the items and messages of backup blocks as JSON lines. It buffers only the blocks
// in progress.
type LineWriter struct {
	Inspect bool                // tell the position and the last access, too
	Note    func(*store.Record) // is called for each record, and may be nil

	Placeholders atomic.Int64 // of client.Fetch, which are counted as items but not printed

	mu     sync.Mutex // guards the rest
	Out    io.Writer
	Failed error // of out
}

// WriteBlock is a backupfile.BlockReader. It also prints the records that precede an error.
func (w *LineWriter) WriteBlock(block []byte) (items int64, err error) {
	var lines bytes.Buffer
	lines.Grow(len(block) * 3 / 2) // enough for values in base64
	encoder := textio.NewJSONEncoder(&lines)
	items, err = backend.ReadBlock(block, func(position uint64, r *store.Record) error {
		if w.Note != nil {
			w.Note(r)
		}
		e := &r.Effects[0]
		switch {
		case e.Kind != store.Put && w.Inspect:
			return encoder.Encode(otherLine{position, dumped(e, position), DumpedAll(r.Effects[1:], position)})
		case e.Kind == store.Kind(lock.Sent), e.Kind == store.Kind(lock.Enqueued):
			return encoder.Encode(newMessageLine(e.Lock, position))
		case e.Kind != store.Put:
			return recordkind.Skip(recordkind.Export, e.Kind)
		case !w.Inspect && e.Item.Expiry != store.Never && placeholder.Is(e.Item.Flags, e.ValueLen(), e.Item.Won, e.Item.Stale):
			w.Placeholders.Add(1)
			return nil
		}
		line := itemLine{dumpedItem: *dumpedPut(e, position)}
		line.Key, line.KeyBase64 = TextOrBytes(e.Key)
		if w.Inspect {
			line.Position, line.Accessed = position, TimeText(r.Now)
		}
		return encoder.Encode(line)
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.Failed == nil {
		_, w.Failed = w.Out.Write(lines.Bytes())
	}
	return items, errors.Join(err, w.Failed)
}

// LineOf returns the line of a listed item, for a JSON encoder.
func LineOf(it client.Item) any {
	line := itemLine{dumpedItem: dumpedItem{Flags: it.Flags, CAS: it.CAS}}
	line.Key, line.KeyBase64 = TextOrBytes([]byte(it.Key))
	line.Value, line.ValueBase64 = TextOrBytes(it.Value)
	if !it.Expiry.IsZero() {
		line.Expiry = TimeText(it.Expiry.UnixMilli())
	}
	return line
}

// A movedItem is an item on its way into a server.
type movedItem struct {
	key, value []byte
	flags      uint32
	expiry     int64 // Unix ms, or store.Never
	cas        uint64
	stale, won bool
}

var errNoUTF8 = errors.New("invalid UTF-8: write binary data as key_base64 and value_base64")

// parseItemLine is the inverse of what a LineWriter prints.
func parseItemLine(line []byte) (it movedItem, err error) {
	if !utf8.Valid(line) {
		return it, errNoUTF8 // it would be mended in silence
	}
	var l itemLine
	err = decodeLine(line, &l)
	if l.Kind == messageKind {
		return it, errMessageLine
	}
	if l.Kind != "" && l.Kind != "put" { // this explains any unknown field
		return it, fmt.Errorf(`kind %.40q cannot be imported, only "put"`, l.Kind)
	}
	if err != nil {
		return it, err
	}
	if it.key, err = either("key", l.Key, l.KeyBase64); err != nil {
		return it, err
	}
	if it.value, err = either("value", l.Value, l.ValueBase64); err != nil {
		return it, err
	}
	if l.Expiry != "" {
		if it.expiry, err = parseItemExpiry(l.Expiry); err != nil {
			return it, err
		}
	}
	it.flags, it.cas, it.stale, it.won = l.Flags, l.CAS, l.Stale, l.Won
	return it, it.check()
}

// parseItemExpiry returns Unix milliseconds.
func parseItemExpiry(text string) (int64, error) {
	at, err := parseExpiry(text)
	if err != nil {
		return 0, fmt.Errorf("invalid expiry %q: expected a time such as 2026-01-31T12:00:00Z", text)
	}
	return max(1, at.UnixMilli()), nil // 0 would mean never
}

// parseExpiry accepts RFC 3339, also with a space for the T, and the shorter zone offsets
// that strftime and PostgreSQL write.
func parseExpiry(text string) (at time.Time, err error) {
	text = strings.ToUpper(strings.Replace(text, " ", "T", 1))
	for _, zone := range []string{"Z07:00", "Z0700", "Z07"} {
		if at, err = time.Parse("2006-01-02T15:04:05"+zone, text); err == nil {
			break
		}
	}
	return at, err
}

// either returns the content of a field or of its variant in base64.
func either(field string, text *string, b []byte) ([]byte, error) {
	switch {
	case text == nil && b == nil:
		return nil, fmt.Errorf("missing %s", field)
	case text != nil && b != nil:
		return nil, fmt.Errorf("both %s and %[1]s_base64 are set", field)
	case text != nil:
		return []byte(*text), nil
	}
	return b, nil
}

// check reports what no server would take.
func (it *movedItem) check() error {
	if n := len(it.key); n == 0 || n > wire.MaxKeyLen {
		return fmt.Errorf("a key must have 1 to %d bytes, not %d", wire.MaxKeyLen, n)
	}
	return nil
}
