package watch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/backend/logpage"
	"weensydb/internal/storage/store"
)

// maxTails is how many tails a Hub keeps between pages.
const maxTails = 8

// A tail that is up to date rests for restTime after each restBytes of a page. If it has no CPU of its own, requests
// would otherwise wait for a whole page. runtime.Gosched does not suffice, because it polls no sockets.
const (
	restBytes = 64 << 10
	restTime  = time.Millisecond
)

// errOtherHistory is the error of a cursor whose mark the log contradicts.
var errOtherHistory = fmt.Errorf("%w: the log has another history; its directory may have been replaced by an older copy", ErrCompacted)

// A tail reads the records of the log as they are. The Hub keeps it for the next page, which saves a search
// of the log and the verification of the mark. It holds no file and no buffer.
type tail struct {
	reader   Reader
	position uint64 // all records up to here were read
	mark     logpage.Mark
	lastSize int  // of the previous page, in bytes
	upToDate bool // the previous page had all records that were wanted
}

// ReadLog returns a page of durable records. A record of a move is cut off after its store.Silent, and any
// other before its store.Note, which no restore needs. The errors are those of Watch.
func (h *Hub) ReadLog(ctx context.Context, q logpage.Request) (logpage.Page, error) {
	end, err := h.Position(ctx)
	if err != nil {
		return logpage.Page{}, err
	}
	if len(q.After.Marks) == 0 {
		q.After.Position, q.After.Marks = end, []logpage.Mark{{}}
	}
	after, mark := q.After.Position, q.After.Marks[0]
	if len(q.After.Marks) > 1 {
		return logpage.Page{}, errOtherHistory
	}
	if last := max(after, mark.Position); last > end {
		return logpage.Page{}, fmt.Errorf("%w: the log ends at %d, before %d; its directory may have been replaced by an older copy",
			ErrCompacted, end, last)
	}
	through := end
	if q.Limit == 0 {
		through = after
	} else if q.Through != 0 {
		through = max(after, min(q.Through, end))
	}
	if err := h.awaitReader(ctx); err != nil {
		return logpage.Page{}, err
	}
	defer h.endReader()
	var page logpage.Page
	t := h.takeTail(after, mark)
	if t == nil {
		t = &tail{reader: h.config.Log.ReadFrom(max(after, 1)), position: after, mark: mark}
		err = verifyMark(h.config.Log, mark)
		if err == nil {
			page, err = t.read(through, end, q.Limit)
		}
	} else if through > after {
		page, err = t.read(through, end, q.Limit)
	}
	if err != nil {
		return logpage.Page{}, h.explain(ctx, err)
	}
	page.Cursor = logpage.Cursor{Position: t.position, Marks: []logpage.Mark{t.mark}}
	h.keepTail(t)
	return page, nil
}

// verifyMark accepts a mark whose record has left the log. That is a gap only if later records have too,
// which tail.read detects.
func verifyMark(log History, mark logpage.Mark) error {
	if mark.Sum == 0 {
		return nil
	}
	differs := false
	err := log.ReadFrom(mark.Position)(func(r Record) bool {
		covered := r.Previous < mark.Position
		differs = covered && (r.Position != mark.Position || logpage.Checksum(r.Data) != mark.Sum)
		return false
	})
	switch {
	case err != nil:
		return unreadable(err)
	case differs:
		return errOtherHistory
	}
	return nil
}

// read returns the records up to through, or fewer if they exceed limit bytes. The log is durable up to end.
// The record at which it stops becomes the mark.
func (t *tail) read(through, end uint64, limit int) (page logpage.Page, err error) {
	if through > t.position {
		page = logpage.NewPage(t.lastSize+t.lastSize/4, limit)
	}
	scanned, rested, stopped := 0, 0, false
	err = t.reader(func(r Record) bool {
		if r.Previous > t.position || r.Position > end {
			return false
		}
		if t.upToDate && len(page.Data)-rested >= restBytes {
			time.Sleep(restTime)
			rested = len(page.Data)
		}
		record := logpage.Record{Position: r.Position, Shard: t.mark.Shard, Data: r.Data}
		if kind, end := record.Kind(); kind == store.Silent {
			record.Data = r.Data[:end]
		} else {
			record.Data = store.CutNote(r.Data)
		}
		switch {
		case r.Position <= t.position:
		case r.Position > through:
			t.position = through
		case len(page.Data)+record.Size() > limit || scanned > maxScan:
			t.position, page.More = r.Position-1, true
			if len(page.Data) == 0 {
				page.Need = record.Size()
			}
		default:
			page.Data = logpage.AppendRecord(page.Data, record)
			t.position = r.Position
			scanned += len(r.Data)
		}
		stopped = page.More || r.Position >= through
		if stopped {
			t.mark.Position, t.mark.Sum = r.Position, logpage.Checksum(r.Data)
		}
		return !stopped
	})
	t.lastSize = len(page.Data)
	t.upToDate = !page.More
	switch {
	case err != nil:
		return page, unreadable(err)
	case !stopped && t.position < end:
		return page, fmt.Errorf("%w: a snapshot has removed the records after %d", ErrCompacted, t.position)
	}
	return page, nil
}

// takeTail returns the tail that has stopped at a position and a mark, or nil.
func (h *Hub) takeTail(position uint64, mark logpage.Mark) *tail {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.IndexFunc(h.tails, func(t *tail) bool { return t.position == position && t.mark == mark })
	if i < 0 {
		return nil
	}
	t := h.tails[i]
	h.tails = slices.Delete(h.tails, i, i+1)
	return t
}

func (h *Hub) keepTail(t *tail) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.tails) == maxTails {
		h.tails = slices.Delete(h.tails, 0, 1)
	}
	h.tails = append(h.tails, t)
}
