package replica

import (
	"slices"
	"sync/atomic"
	"time"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/cluster/group"
	"weensydb/internal/storage/store"
)

// maxNumber is the highest position or item ID: the Table keeps them in 48 bits. The rest is
// for the records that are reserved or cannot be refused.
const maxNumber = 1<<48 - 1<<24

// Rounds is the log of a replica's Table. While the replica leads, it collects records into the
// open round; otherwise it refuses them. Round numbers rise across terms. It is safe for
// concurrent use, and no method blocks.
type Rounds struct {
	wake       func()
	self       uint64 // the node's ID
	leaseClock func() time.Duration

	open     atomic.Uint64 // the number of the open round
	stable   atomic.Uint64 // of the last completed one
	arrivals atomic.Int64  // results that wait for the open round
	wakeAt   atomic.Int64  // the number of arrivals at which the Replica wants to be woken
	full     atomic.Bool   // the leader's disk, or those that a quorum needs

	// See proof.go.
	committed  atomic.Pointer[committedState] // nil unless it leads
	leaseEnd   atomic.Int64                   // by leaseClock, or 0
	leaseReads atomic.Uint64

	mu       lockcheck.Mutex // guards the rest
	active   bool
	position uint64 // the last one issued
	after    uint64 // see Skip
	nextID   uint64
	data     []byte // of the open round: space for the header, then the records
	records  uint64
	forced   bool  // the open round must be an entry
	reserved int64 // bytes
	lastSize int   // of the previous entry
	waiters  []waiter
	rooms    []func()
	woken    []func() // for complete, which only the Replica calls
}

type waiter struct {
	round uint64
	wake  func()
}

// Reserve implements store.Log. A round admits records until it has group.RoundBytes.
func (r *Rounds) Reserve(size, _ int) (store.Reservation, store.Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if status := r.refusal(); status != store.OK {
		return store.Reservation{}, status
	}
	return r.reserveLocked(size)
}

// ReserveSpare is Reserve for a record that accompanies a pledged one. A full disk refuses neither.
func (r *Rounds) ReserveSpare(size int) (store.Reservation, store.Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.active {
		return store.Reservation{}, store.LogFailed
	}
	return r.reserveLocked(size)
}

func (r *Rounds) reserveLocked(size int) (store.Reservation, store.Status) {
	if r.crowded() {
		return store.Reservation{}, store.LogBusy
	}
	room := store.Reservation{Bytes: int64(size + group.RecordOverhead)}
	r.reserved += room.Bytes
	return room, store.OK
}

func (r *Rounds) refusal() store.Status {
	switch {
	case !r.active:
		return store.LogFailed
	case r.full.Load(), max(r.position, r.nextID) > maxNumber:
		return store.NoDisk
	}
	return store.OK
}

func (r *Rounds) crowded() bool { return int64(len(r.data))+r.reserved >= group.RoundBytes }

// Pledge implements store.Log. It takes nothing, since group.MaxEntry allows for all pledges.
func (r *Rounds) Pledge(size int) (store.Reservation, store.Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if status := r.refusal(); status != store.OK {
		return store.Reservation{}, status
	}
	return store.Reservation{Bytes: int64(size + group.RecordOverhead)}, store.OK
}

// Redeem implements store.Log.
func (r *Rounds) Redeem(room store.Reservation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reserved += room.Bytes
}

// Release implements store.Log.
func (r *Rounds) Release(room store.Reservation) {
	r.mu.Lock()
	r.reserved -= room.Bytes
	waiting := len(r.rooms) > 0
	r.mu.Unlock()
	if waiting {
		r.wake()
	}
}

// NextID implements store.Log.
func (r *Rounds) NextID(room store.Reservation) (uint64, store.Reservation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.nextID++
	return r.nextID - 1, room
}

// UnusedID returns the item ID that is issued next.
func (r *Rounds) UnusedID() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.nextID
}

// Skip makes the next record follow a position, and the next item ID at least nextID.
func (r *Rounds) Skip(position, nextID uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.after, r.nextID = max(r.after, min(position, maxNumber)), max(r.nextID, min(nextID, maxNumber))
}

// Append implements store.Log.
func (r *Rounds) Append(room store.Reservation, record *store.Record) (position uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reserved -= room.Bytes
	if r.data == nil { // Raft keeps the entry, so each round needs a new buffer
		r.data = make([]byte, group.MaxHeader, group.MaxHeader+min(r.lastSize+r.lastSize/8, 64<<10))
	}
	if needed := len(r.data) + int(room.Bytes); needed > cap(r.data) { // append would grow it in many small steps
		expected := min(max(2*len(r.data), r.lastSize+r.lastSize/8), group.RoundBytes*9/8)
		r.data = slices.Grow(r.data, max(needed, expected)-len(r.data))
	}
	if r.after > r.position {
		gap := r.after - r.position
		r.data, r.records, r.position = group.AppendGap(r.data, gap), r.records+gap, r.after
	}
	r.data = group.AppendRecord(r.data, record)
	r.records++
	r.position++
	return r.position
}

// Barrier returns the round that a result must wait for, and makes sure that it is started.
func (r *Rounds) Barrier(uint64) uint64 {
	// The round is read before the arrival is counted, and seal does the reverse. An arrival can
	// therefore be counted for a later round than its own, but never for an earlier one.
	round := r.open.Load()
	if r.arrivals.Add(1) == r.wakeAt.Load() {
		r.wake()
	}
	return round
}

// Stable returns the last completed round.
func (r *Rounds) Stable() uint64 { return r.stable.Load() }

// WhenStable calls wake once, when a round has completed. It never does if the term ends first.
func (r *Rounds) WhenStable(round uint64, wake func()) {
	r.mu.Lock()
	done := round <= r.stable.Load()
	if !done && r.active {
		r.waiters = append(r.waiters, waiter{round, wake})
	}
	r.mu.Unlock()
	if done {
		wakeAll([]func(){wake})
	}
}

// WhenRoom calls wake once, when a Reserve that returned store.LogBusy may be retried.
func (r *Rounds) WhenRoom(_, _ int, wake func()) {
	r.mu.Lock()
	waits := r.active && r.crowded()
	if waits {
		r.rooms = append(r.rooms, wake)
	}
	r.mu.Unlock()
	if waits {
		r.wake()
	} else {
		wakeAll([]func(){wake})
	}
}

func wakeAll(wake []func()) {
	lockcheck.NoneHeld("wake")
	for _, w := range wake {
		w()
	}
}

// begin opens the first round of a term. Nothing uses the Table yet.
func (r *Rounds) begin(position, nextID uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.active, r.position, r.nextID = true, position, nextID
	r.data, r.records, r.after, r.forced = nil, 0, 0, true
	r.arrivals.Store(0)
	r.open.Add(1)
}

// end refuses further records, and drops the waiters.
func (r *Rounds) end() {
	r.mu.Lock()
	r.active, r.waiters = false, nil
	r.mu.Unlock()
	r.wakeRooms()
}

func (r *Rounds) wakeRooms() {
	r.mu.Lock()
	rooms := r.rooms
	r.rooms = nil
	r.mu.Unlock()
	wakeAll(rooms)
}

// Force makes the open round an entry, and makes sure that it is started.
func (r *Rounds) Force() {
	r.force()
	r.Barrier(0)
}

// force makes the open round an entry, and returns its number.
func (r *Rounds) force() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forced = true
	return r.open.Load()
}

// A demand describes the open round.
type demand struct {
	arrivals int64
	entry    bool // it has something to log
	urgent   bool // writers wait for space in the next one
}

func (r *Rounds) demand() demand {
	r.mu.Lock()
	defer r.mu.Unlock()
	return demand{r.arrivals.Load(), r.records > 0 || r.forced, len(r.rooms) > 0}
}

// LastPosition returns the last one issued.
func (r *Rounds) LastPosition() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.position
}

// A round is one that has been sealed.
type round struct {
	number   uint64
	arrivals int64
	header   group.Header // without its version and clock
	data     []byte       // as in Rounds
	isEntry  bool

	started time.Duration
	size    int // of data, which a round in flight does not keep
	queued  int // the bytes in flight when it started, with its own
}

// seal closes the open round and opens the next. The caller then calls wakeRooms.
func (r *Rounds) seal() round {
	r.mu.Lock()
	defer r.mu.Unlock()
	sealed := round{
		arrivals: r.arrivals.Swap(0), data: r.data, isEntry: r.records > 0 || r.forced,
		header: group.Header{First: r.position + 1 - r.records, Records: r.records, NextID: r.nextID},
	}
	sealed.number = r.open.Add(1) - 1
	if r.records > 0 {
		r.lastSize = len(r.data)
	}
	r.data, r.records, r.forced = nil, 0, false
	return sealed
}

// entry returns the round as the data of a Raft entry.
func (r *round) entry() []byte {
	var space [group.MaxHeader]byte
	header := r.header.AppendTo(space[:0])
	if r.data == nil {
		return append([]byte(nil), header...)
	}
	data := r.data[group.MaxHeader-len(header):]
	copy(data, header)
	return data
}

// complete releases the results that wait for a round.
func (r *Rounds) complete(number uint64) {
	r.mu.Lock()
	r.stable.Store(number)
	kept, wake := r.waiters[:0], r.woken[:0]
	for _, w := range r.waiters {
		if w.round <= number {
			wake = append(wake, w.wake)
		} else {
			kept = append(kept, w)
		}
	}
	clear(r.waiters[len(kept):])
	r.waiters, r.woken = kept, wake
	r.mu.Unlock()
	wakeAll(wake)
	clear(wake)
}
