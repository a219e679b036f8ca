package engine

import (
	"fmt"
	"sync"
	"time"

	"weensydb/stable"
)

const (
	holdMemories = 2 // the log that is held is at most this multiple of the memory limit
	holdTime     = 24 * time.Hour

	// holdMargin covers the records that an archiver has read but not yet stored, in bytes.
	holdMargin = 80 << 20

	// A hold outlasts a restart through a file beside the log, which earlier releases ignore. If that is outdated,
	// more of the log is kept, so it is written only once in holdSavePause.
	holdName      = "archiver"
	holdFormat    = "position %d\ntime %d\n" // Unix ms
	holdSavePause = 10 * time.Minute

	// holdNews is for how long a leader tells the other members of a read.
	holdNews = time.Minute
)

// An ArchiverHold keeps the log from the position at which an archiver has last read it, so that an outage of the
// archiver leaves no gap. It is safe for concurrent use.
type ArchiverHold struct {
	limit int64 // bytes
	now   func() time.Time

	mu       sync.Mutex // guards the rest; nothing is called under it
	position uint64
	time     time.Time // at which position was noted, or zero
	saved    time.Time // the time that Save has last written
	own      bool      // this node has served that read
}

// NewArchiverHold returns one that holds nothing yet.
func NewArchiverHold(c Config) *ArchiverHold {
	return &ArchiverHold{limit: holdMemories * c.Memory, now: c.Now}
}

// Load reads the file, before the log is opened. One that is missing or invalid holds nothing.
func (h *ArchiverHold) Load(dir stable.FS) {
	var position uint64
	var ms int64
	if _, err := fmt.Sscanf(string(readSmallFile(dir, holdName)), holdFormat, &position, &ms); err == nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.position, h.time, h.saved = position, time.UnixMilli(ms), time.UnixMilli(ms)
	}
}

// Save writes the file if that is due. After a failure, the hold still lasts until a restart.
func (h *ArchiverHold) Save(dir stable.FS) error {
	h.mu.Lock()
	position, noted := h.position, h.time
	due := noted.Sub(h.saved).Abs() >= holdSavePause
	if due {
		h.saved = noted
	}
	h.mu.Unlock()
	if !due {
		return nil
	}
	return ReplaceFile(dir, holdName, fmt.Appendf(nil, holdFormat, position, noted.UnixMilli()))
}

func (h *ArchiverHold) note(position uint64, own bool) {
	now := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	h.position, h.time, h.own = position, now, own
}

// News returns the position of a recent read on this node, for Follow on the other members, or nil.
func (h *ArchiverHold) News() *uint64 {
	now := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.own || now.Sub(h.time) > holdNews {
		return nil
	}
	return new(h.position)
}

// Follow takes the News of another member.
func (h *ArchiverHold) Follow(position *uint64) {
	if position != nil {
		h.note(*position, false)
	}
}

// Need returns what is held, by the positions of the database. It is zero if nothing is. h may be nil.
func (h *ArchiverHold) Need() stable.Need {
	if h == nil {
		return stable.Need{}
	}
	now := h.now()
	h.mu.Lock()
	defer h.mu.Unlock()
	if now.Sub(h.time).Abs() > holdTime {
		return stable.Need{}
	}
	return stable.Need{After: h.position, Margin: holdMargin, Limit: h.limit}
}
