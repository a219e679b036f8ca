package shard

import (
	"cmp"
	"fmt"
	"slices"

	"weensydb/internal/backend/logpage"
	"weensydb/internal/backend/watch"
	"weensydb/internal/base/binread"
	"weensydb/internal/storage/store"
)

// LogMarks returns a mark for each shard whose log must be read after the record of c. It keeps those of
// known. A shard is read from the catalog that makes it Active, which precedes its first move, until one
// in which it is Leaving and has no slots, which precedes its removal.
func (c *Catalog) LogMarks(known []logpage.Mark) (marks []logpage.Mark) {
	for _, s := range c.Logging() {
		mark := logpage.Mark{Shard: s.ID}
		if i := slices.IndexFunc(known, func(m logpage.Mark) bool { return m.Shard == s.ID }); i >= 0 {
			mark = known[i]
		}
		mark.Group = cmp.Or(mark.Group, s.Group)
		marks = append(marks, mark)
	}
	return marks
}

// Logging returns the shards whose logs are in the log stream.
func (c *Catalog) Logging() []Shard {
	return slices.DeleteFunc(c.Serving(), func(s Shard) bool { return s.State == Leaving && c.Slots(s.ID).Len() == 0 })
}

// MergeLogs joins pages that begin at the same position, one of each shard, by ascending ID. The result ends
// where the shortest does, or at a catalog of shard 0, which may change the shards to read. It omits the
// records of moves.
func MergeLogs(parts []logpage.Page) (logpage.Page, error) {
	merged := logpage.Page{Cursor: logpage.Cursor{Identity: parts[0].Cursor.Identity, Position: endless}}
	cursor, size := &merged.Cursor, 0
	logs := make([]pageReader, len(parts))
	for i, part := range parts {
		cursor.Position = min(cursor.Position, part.Cursor.Position)
		cursor.Marks = append(cursor.Marks, part.Cursor.Marks[0])
		merged.More = merged.More || part.More
		size += len(part.Data)
		logs[i].data.Rest = part.Data
		logs[i].advance()
	}
	merged.Data = make([]byte, 0, size)
	for log := earliest(logs); log.next.Position <= cursor.Position; log = earliest(logs) {
		kind, _ := log.next.Kind()
		if kind != store.Silent {
			merged.Data = logpage.AppendRecord(merged.Data, log.next)
		}
		if kind == store.Annotate && log.next.Shard == 0 {
			c, err := catalogIn(log.next.Data)
			if err != nil {
				return logpage.Page{}, fmt.Errorf("%w: the record at %d: %w", watch.ErrCompacted, log.next.Position, err)
			}
			if c != nil {
				cursor.Position, cursor.Marks, merged.More = log.next.Position, c.LogMarks(cursor.Marks), true
			}
		}
		log.advance()
	}
	return merged, nil
}

// catalogIn returns the catalog that a record begins with, or nil.
func catalogIn(data []byte) (*Catalog, error) {
	record, err := store.ParseRecord(data)
	if err != nil || string(record.Effects[0].Key) != CatalogKey {
		return nil, err
	}
	return ParseCatalog(record.Effects[0].AppendValue(nil))
}

// A pageReader has the next record of a page. After the last one, its position is endless.
type pageReader struct {
	data binread.Reader
	next logpage.Record
}

func (r *pageReader) advance() {
	r.next = logpage.TakeRecord(&r.data)
	if r.data.Bad {
		r.next.Position = endless
	}
}

// earliest returns the first reader with the lowest position.
func earliest(logs []pageReader) *pageReader {
	first := &logs[0]
	for i := range logs {
		if logs[i].next.Position < first.next.Position {
			first = &logs[i]
		}
	}
	return first
}
