package archive

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"weensydb/internal/backend/logpage"
	"weensydb/internal/backend/watch"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
)

// A Record is one record of a shard's log. Without shards, Shard is 0.
type Record = logpage.Record

// A Builder collects the records of a segment. The caller sets the fields of the Header that do not
// describe the records, including Through.
type Builder struct {
	Header
	body     []byte
	last     uint64 // the position of the last record, or 0
	renewals int64  // records that only renew leases
}

// Add appends a record, which must not precede the last one, and counts it in the header. After an error,
// the counts may include a part of the record.
func (b *Builder) Add(r Record) error {
	record, err := store.ParseRecord(r.Data)
	if err != nil {
		return fmt.Errorf("the record at position %d: %w", r.Position, err)
	}
	inOrder := r.Position > b.After && r.Position >= b.last
	if !inOrder || r.Shard < 0 || r.Shard >= maxShards {
		return fmt.Errorf("the record of shard %d at position %d is out of order", r.Shard, r.Position)
	}
	if err := b.countEffects(r, &record); err != nil {
		return fmt.Errorf("the record at position %d: %w", r.Position, err)
	}
	b.body = binary.AppendUvarint(b.body, r.Position-max(b.After, b.last))
	b.body = binary.AppendUvarint(b.body, uint64(r.Shard))
	b.body = binary.AppendUvarint(b.body, uint64(len(r.Data)))
	b.body = append(b.body, r.Data...)
	b.last = r.Position
	b.RawSize = int64(len(b.body))
	b.Records++
	b.countTime(r.Shard, record.Now)
	return nil
}

// OnlyRenews reports whether there are records, and all of them renew leases, which no restore keeps.
func (b *Builder) OnlyRenews() bool { return b.Records > 0 && b.renewals == b.Records }

// Clone returns a Builder that can replace b, to undo the calls of Add that follow.
func (b *Builder) Clone() *Builder {
	clone := *b
	clone.Shards = slices.Clone(b.Shards)
	return &clone
}

func (b *Builder) countTime(shard int, now int64) {
	i, found := slices.BinarySearchFunc(b.Shards, shard, func(t Times, shard int) int { return cmp.Compare(t.Shard, shard) })
	if !found {
		b.Shards = slices.Insert(b.Shards, i, Times{Shard: shard, Lowest: now, Highest: now})
	}
	times := &b.Shards[i]
	times.Lowest = min(times.Lowest, now)
	times.Highest = max(times.Highest, now)
}

func (b *Builder) countEffects(r Record, record *store.Record) error {
	flushes, installs, renewals := false, false, 0
	for i := range record.Effects {
		switch e := &record.Effects[i]; e.Kind {
		case store.Put, store.Retime:
			b.Puts++
		case store.Remove:
			if b.Deletes == 0 {
				b.FirstDelete = Delete{Time: record.Now, Position: r.Position}
			}
			b.FirstDelete.Time = min(b.FirstDelete.Time, record.Now)
			b.Deletes++
		case store.FlushIt:
			flushes = true
		case store.Annotate:
			installs = installs || string(e.Key) == watch.CatalogKey
		case store.ClockReset:
			if len(b.Resets) < maxEvents {
				b.Resets = append(b.Resets, Reset{From: e.Item.Expiry, To: record.Now, Position: r.Position, Shard: r.Shard})
			}
		case store.Kind(lock.Renewed):
			renewals++
		default:
			if err := recordkind.Skip(recordkind.Header, e.Kind); err != nil {
				return err
			}
		}
	}
	if renewals == len(record.Effects) {
		b.renewals++
	}
	// Every shard logs an immediate flush together with a catalog. Only the record of shard 0 counts.
	if !flushes || installs && r.Shard != 0 {
		return nil
	}
	b.FlushCount++
	if len(b.Flushes) < maxEvents {
		b.Flushes = append(b.Flushes, Flush{Time: record.Now, Position: r.Position, Shard: r.Shard, AllSlots: installs})
	}
	return nil
}

// Seal completes the header, and returns the bytes of the segment.
func (b *Builder) Seal(to Recipients) ([]byte, error) {
	var body []byte
	if len(b.body) > 0 {
		var buffer bytes.Buffer
		w, err := to.encrypt(&buffer)
		if err != nil {
			return nil, err
		}
		if err := compress(w, b.body); err != nil {
			return nil, err
		}
		if err := w.Close(); err != nil {
			return nil, err
		}
		body = buffer.Bytes()
	}
	b.Recipients = to.Names()
	b.BodySize = int64(len(body))
	b.BodySum = sumOf(body)
	header := b.appendTo(nil)
	if len(header) > maxHeader {
		return nil, fmt.Errorf("the header of segment %d has %d bytes, and the limit is %d", b.Number, len(header), maxHeader)
	}
	return append(header, body...), nil
}
