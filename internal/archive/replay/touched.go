package replay

import (
	"bytes"
	"context"
	"fmt"
	"os"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
)

// touchedItems gives the short touches of a Listing their values. It keeps the latest put of each touched key in a
// temporary file, and only the keys in memory.
type touchedItems struct {
	places map[string]allotment
	file   *os.File // nil until the first put
	size   int64
	buffer []byte
}

// An allotment is the part of the file that belongs to a key. An empty extent stands for no put.
type allotment struct {
	extent
	capacity int64
}

// findTouched collects the keys with a short touch in the segments of p from a number on. It stops
// silently at a segment that it cannot read, which the replay reports.
func (l *Listing) findTouched(ctx context.Context, o *outline, p *period, first uint64) *touchedItems {
	t := &touchedItems{places: map[string]allotment{}}
	prefix := []byte(l.Prefix)
	var r record
	collect := func(raw archive.Record) error {
		if kind, _ := raw.Kind(); kind != store.Retime {
			return nil
		}
		if err := r.parse(raw); err != nil {
			return err
		}
		if key := r.Effects[0].Key; bytes.HasPrefix(key, prefix) {
			t.places[string(key)] = allotment{}
		}
		return nil
	}
	_ = o.segments(ctx, p, first, func(s *archive.Segment) (more bool, err error) {
		return s.Number < p.lastEarlier.Number, s.Each(collect)
	})
	return t
}

// loadLater takes the items of a base that follows the start of the replay. Without them, the touches of items that
// are older than the archive would have no values.
func (t *touchedItems) loadLater(ctx context.Context, o *outline, p *period, base archive.Base) error {
	_, err := o.loadBase(ctx, p, base, new(state), func(r *record) error { return t.note(r, &r.Effects[0]) })
	if archive.IsDamage(err) {
		return nil
	}
	return err
}

// note keeps an effect of r, if it is a put of a touched key.
func (t *touchedItems) note(r *record, e *store.Effect) error {
	place, touched := t.places[string(e.Key)]
	if !touched || e.Kind != store.Put {
		return nil
	}
	if t.file == nil {
		file, err := createTemp("")
		if err != nil {
			return err
		}
		t.file = file
	}
	put := *e
	if put.FreshCAS {
		put.FreshCAS, put.Item.CAS = false, r.position
	}
	t.buffer = (&store.Record{Effects: []store.Effect{put}}).AppendTo(t.buffer[:0])
	place.length = int64(len(t.buffer))
	if place.length > place.capacity { // doubling bounds the space that a growing item leaves behind
		place.offset, place.capacity = t.size, max(place.length, 2*place.capacity)
		t.size += place.capacity
	}
	if _, err := t.file.WriteAt(t.buffer, place.offset); err != nil {
		return fmt.Errorf("writing a temporary file: %w", err)
	}
	t.places[string(e.Key)] = place
	return nil
}

// expand turns a short touch into a put, if its item is known. A token above the touch belongs to a later value.
func (t *touchedItems) expand(c *Change) error {
	place := t.places[string(c.Key)]
	if c.Kind != store.Retime || place.length == 0 {
		return nil
	}
	data := make([]byte, place.length)
	if _, err := t.file.ReadAt(data, place.offset); err != nil {
		return fmt.Errorf("reading a temporary file: %w", err)
	}
	r, err := store.ParseRecord(data)
	if err != nil {
		return fmt.Errorf("reading a temporary file: %w", err)
	}
	if put := r.Effects[0]; put.Item.CAS < c.Position {
		put.Item.Expiry = c.Item.Expiry
		c.Effect = put
	}
	return nil
}

func (t *touchedItems) close() { removeTemp(t.file) }
