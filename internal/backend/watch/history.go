package watch

import (
	"context"
	"errors"
	"fmt"

	"weensydb/internal/storage/store"
)

// A Record is a record of the log on disk.
type Record struct {
	Position uint64
	Previous uint64 // the position before it; less than Position-1 if numbers were skipped
	Data     []byte // a store.Record; valid during the visit
}

// A Reader passes the records of the log to visit, in order, until there are no more or visit
// returns false. The next call begins with the record that was refused. Records that the log no
// longer has are skipped. Between calls a Reader holds no file and no buffer.
type Reader func(visit func(Record) bool) error

// A History is a log whose durable records can be read again.
type History interface {
	// ReadFrom returns a Reader for the records from a position on.
	ReadFrom(position uint64) Reader
}

const (
	// pageSize limits the memory of the events that one read returns, unless it is a single event.
	pageSize = 256 << 10

	// maxScan limits the bytes of log that one read scans, so that readers take turns.
	maxScan = 4 << 20
)

// A replay turns a range of the log into the events that a live watcher would have received.
type replay struct {
	selector
	reader   Reader
	promises promises
	next     uint64 // the first position that is not read yet
	through  uint64 // the last position of the range
	strict   bool   // next-1 comes from a client, and must be a position that the log has had
}

func newReplay(history History, s selector, from, through uint64) *replay {
	return &replay{
		selector: s, reader: history.ReadFrom(from), next: from, through: through,
		promises: promises{selector: s, history: history, searched: from, open: map[string]promise{}},
	}
}

func (r *replay) done() bool { return r.next > r.through }

// page returns the next events, if there are any. An error applies to what follows them.
func (r *replay) page(ctx context.Context) (events []Event, err error) {
	var size int64
	scanned, full := 0, false
	readErr := r.reader(func(record Record) bool {
		if full = scanned > maxScan || size > pageSize; full {
			return false
		}
		var logged, applied []store.Effect
		if logged, applied, err = r.effects(ctx, record); err != nil {
			return false
		}
		if n := r.sizeOf(applied); n > 0 {
			if full = size+n > pageSize && len(events) > 0; full {
				return false
			}
			event := r.eventOf(applied, record.Position)
			markTouch(event, logged)
			events, size = append(events, event), size+n
		}
		r.promises.note(record, logged)
		r.next, r.strict, scanned = record.Position+1, false, scanned+len(record.Data)
		return !r.done()
	})
	markSuperseded(events)
	switch {
	case err != nil:
	case readErr != nil:
		err = unreadable(readErr)
	case !full && !r.done():
		err = r.tooOld()
	}
	return events, err
}

// effects checks that a record is the next one. It returns the effects in it, and those that it
// has applied to items.
func (r *replay) effects(ctx context.Context, record Record) (logged, applied []store.Effect, err error) {
	switch {
	case record.Previous >= r.next:
		return nil, nil, r.tooOld()
	case record.Previous == 0 && r.next > 1 && r.strict:
		return nil, nil, fmt.Errorf("%w: %d is from before this database, which begins at %d",
			ErrCompacted, r.next-1, record.Position)
	case record.Previous < r.next-1 && r.strict:
		return nil, nil, fmt.Errorf("%w: %d is in a gap between %d and %d, left by a crash or a restore",
			ErrCompacted, r.next-1, record.Previous, record.Position)
	}
	if logged, err = parse(record.Data); err != nil {
		return nil, nil, err
	}
	switch logged[0].Kind {
	case store.Promise, store.Silent:
		return logged, nil, nil
	case store.Committed:
		applied, err = r.promises.commit(ctx, string(logged[0].Key), record.Position)
		return logged, applied, err
	}
	return logged, logged, nil
}

func (r *replay) tooOld() error {
	return fmt.Errorf("%w: %d is older than the log", ErrCompacted, r.next-1)
}

// parse returns the effects of a record, if watches can handle all of them.
func parse(data []byte) ([]store.Effect, error) {
	record, err := store.ParseRecord(data)
	if err != nil {
		return nil, unreadable(err)
	}
	for i := range record.Effects {
		if _, err := KindOf(&record.Effects[i]); err != nil {
			return nil, fmt.Errorf("%w: a watch %w", ErrCompacted, err)
		}
	}
	return record.Effects, nil
}

// A readError is a failure to read the log. Its message omits the cause, which may name files.
type readError struct{ cause error }

// unreadable returns the error for a failed Reader. One that has stopped has lost no records.
func unreadable(cause error) error {
	if errors.Is(cause, ErrStopped) {
		return cause
	}
	return readError{cause}
}

func (readError) Error() string { return ErrCompacted.Error() + ": the log cannot be read" }
func (readError) Unwrap() error { return ErrCompacted }
