package engine

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"weensydb/internal/backend/logpage"
	"weensydb/internal/storage/wal"
)

const (
	holdMemories = 2 // the log that is held is at most this multiple of the memory limit
	holdTime     = 24 * time.Hour

	// holdMargin covers the records that an archiver has read but not yet stored, in bytes.
	holdMargin = 80 << 20

	// A hold outlasts a restart through a file beside the log, which earlier releases ignore. If that is outdated,
	// more of the log is kept, so it is written only once in holdSavePause, or if the number of readers changes.
	holdName      = "archiver"
	holdFormat    = "position %d\ntime %d\n" // for each reader; Unix ms
	holdSavePause = 10 * time.Minute

	// holdNews is for how long a leader tells the other members of a read.
	holdNews = time.Minute

	// holdIdle is the time without a read after which a reader may have gone.
	holdIdle = time.Second

	maxPlaces = 8
)

// An ArchiverHold keeps the log from the positions at which archivers have last read it, so that the outage of one
// leaves no gap. It is safe for concurrent use.
//
// Readers have no names, but each continues from the mark that it was last given. A reader that is not recognized
// leaves its old place behind, which holds more of the log until it expires.
type ArchiverHold struct {
	limit int64 // bytes
	now   func() time.Time

	mu          sync.Mutex // guards the rest; nothing is called under it
	places      []place
	noted       time.Time // of the latest change of places, or zero
	own         bool      // this node has served that read
	saved       time.Time // noted, at the last Save
	savedPlaces int       // how many that has written
}

// A place is where one reader has last read.
type place struct {
	position  uint64
	mark      uint64 // the position of the mark that the reader was given
	time      time.Time
	inherited bool // from the file or another member, so the reader may have advanced since
}

// NewArchiverHold returns one that holds nothing yet.
func NewArchiverHold(c Config) *ArchiverHold {
	return &ArchiverHold{limit: holdMemories * c.Memory, now: c.Now}
}

// Load reads the file, before the log is opened. One that is missing or invalid holds nothing.
func (h *ArchiverHold) Load(dir wal.FS) {
	file := bytes.NewReader(readSmallFile(dir, holdName))
	h.mu.Lock()
	defer h.mu.Unlock()
	h.places = nil
	for range maxPlaces {
		var position uint64
		var ms int64
		if _, err := fmt.Fscanf(file, holdFormat, &position, &ms); err != nil {
			return
		}
		h.places = append(h.places, place{position: position, time: time.UnixMilli(ms), inherited: true})
	}
}

// Save writes the file if that is due. After a failure, the hold still lasts until a restart.
func (h *ArchiverHold) Save(dir wal.FS) error {
	h.mu.Lock()
	places := slices.Clone(h.places)
	due := !h.noted.IsZero() && (h.noted.Sub(h.saved).Abs() >= holdSavePause || len(places) != h.savedPlaces)
	if due {
		h.saved, h.savedPlaces = h.noted, len(places)
	}
	h.mu.Unlock()
	if !due {
		return nil
	}
	var file []byte
	for _, p := range places {
		file = fmt.Appendf(file, holdFormat, p.position, p.time.UnixMilli())
	}
	return ReplaceFile(dir, holdName, file)
}

// note takes a request that was answered with a cursor.
func (h *ArchiverHold) note(q logpage.Request, given logpage.Cursor) {
	isNew := len(q.After.Marks) == 0 || q.Limit == 0 && q.After.Marks[0].Position == 0
	if q.Limit == 0 && !isNew { // only verifies a cursor
		return
	}
	now := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.places = slices.DeleteFunc(h.places, func(p place) bool { return p.expired(now) })
	next := place{position: given.Position, mark: given.Marks[0].Position, time: now}
	if !isNew {
		next.position = q.After.Position
		if i := h.findLocked(q, now); i >= 0 {
			h.places = slices.Delete(h.places, i, i+1)
		}
	}
	if len(h.places) == maxPlaces { // the highest place holds the least
		slices.SortFunc(h.places, func(a, b place) int { return cmp.Compare(a.position, b.position) })
		h.places = h.places[:maxPlaces-1]
	}
	h.places = append(h.places, next)
	h.noted, h.own = now, true
}

// findLocked returns the index of the previous place of the reader that has sent q, or -1.
func (h *ArchiverHold) findLocked(q logpage.Request, now time.Time) int {
	after, nearest := q.After.Position, -1
	for i, p := range slices.Backward(h.places) { // the most recent first
		if !p.inherited && p.mark == q.After.Marks[0].Position {
			return i
		}
		if nearest < 0 || p.distance(after) < h.places[nearest].distance(after) {
			nearest = i
		}
	}
	if nearest < 0 {
		return -1
	}
	p := h.places[nearest]
	returns := now.Sub(p.time) >= holdIdle && after <= p.mark // from what it had stored
	repeats := q.Through != 0 && after == p.position          // a merge of shards has discarded the page
	if p.inherited || returns || repeats {
		return nearest
	}
	return -1
}

func (p place) distance(position uint64) uint64 {
	return max(p.position, position) - min(p.position, position)
}

func (p place) expired(now time.Time) bool { return now.Sub(p.time).Abs() > holdTime }

// News returns the positions of the readers for Follow on the other members, if this node has just served one.
func (h *ArchiverHold) News() (positions []uint64) {
	now := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.own || now.Sub(h.noted) > holdNews {
		return nil
	}
	for _, p := range h.places {
		positions = append(positions, p.position)
	}
	return positions
}

// Follow takes the News of another member.
func (h *ArchiverHold) Follow(positions []uint64) {
	if len(positions) == 0 {
		return
	}
	now := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.places, h.noted, h.own = h.places[:0], now, false
	for _, position := range positions[:min(len(positions), maxPlaces)] {
		h.places = append(h.places, place{position: position, time: now, inherited: true})
	}
}

// Need returns what is held, by the positions of the database. It is zero if nothing is. h may be nil.
func (h *ArchiverHold) Need() (need wal.Need) {
	if h == nil {
		return need
	}
	now := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range h.places {
		if !p.expired(now) && (need.Limit == 0 || p.position < need.After) {
			need = wal.Need{After: p.position, Margin: holdMargin, Limit: h.limit}
		}
	}
	return need
}
