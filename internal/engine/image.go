package engine

import (
	"runtime"
	"sync"

	"weensydb/stable"
	"weensydb/store"
)

// Capture passes the Table's state to write, in blocks, from a number of goroutines.
// Requests continue meanwhile. A second Capture waits for the first.
func (e *Engine) Capture(workers int, write func(block []byte) error) (image store.Image, items int64, err error) {
	defer e.takeTurn()()
	return e.capture(workers, func() {}, write)
}

// CaptureWhen is Capture at a chosen instant. It calls start when no other capture can delay it, and
// proceeds when that returns nil. It calls begun, possibly often, once the snapshot has its position.
func (e *Engine) CaptureWhen(start func() error, begun func(), write func(block []byte) error) (image store.Image, err error) {
	defer e.takeTurn()()
	if err = start(); err == nil {
		image, _, err = e.capture(1, begun, write)
	}
	return image, err
}

func (e *Engine) takeTurn() (release func()) {
	e.captures.Add(1)
	e.capturing <- struct{}{}
	return func() {
		<-e.capturing
		e.captures.Add(-1)
	}
}

func (e *Engine) capture(workers int, begun func(), write func(block []byte) error) (image store.Image, items int64, err error) {
	sink := newImageSink(int(e.maxUnsynced), write)
	e.sink.Store(sink)
	var writers sync.WaitGroup
	for range workers {
		writers.Go(sink.drain)
	}
	now := e.Now
	if e.replicated {
		now = loggedTime
	}
	to := sink.sink()
	to.Await = func() {
		begun()
		sink.await()
	}
	image = e.table.Snapshot(now(), to)
	begun()
	sink.end()
	writers.Wait()
	e.sink.Store(nil)
	items, err = sink.failure()
	return image, items, err
}

// whenSnapshotRoom calls wake when a snapshot lets a change through that found no room.
func (e *Engine) whenSnapshotRoom(wake func()) {
	if sink := e.sink.Load(); sink != nil {
		sink.whenRoom(wake)
		return
	}
	wake()
}

// ReplayRoom is how much more memory than allowed a replay may take: items may
// lie less densely than they did, and those that are not needed any more are
// found later.
func ReplayRoom(items int64) int64 { return items + items/8 + 64<<20 }

// Recover calls read, which fills the Table through Load and Table.Replay, with a
// raised memory limit.
func (e *Engine) Recover(read func() error) error {
	items := e.arena.Limit()
	e.arena.SetLimit(ReplayRoom(items))
	err := read()
	e.arena.SetLimit(items)
	if used := e.arena.Used(); err == nil && used > items {
		consequence := "writes that need more memory are refused until items are deleted"
		if e.table.Stats().Eviction != store.EvictNone {
			consequence = "writes evict more than they add until it fits"
		}
		e.logger.Warn("the data exceeds the memory limit: "+consequence, "used", used, "allowed", items)
	}
	return err
}

// Load reads the items of a snapshot into the empty Table. image is from the snapshot's
// metadata. progress may be nil.
func (e *Engine) Load(image store.Image, s *stable.Snapshot, progress func(done, total int64)) error {
	report := newProgress(progress, s.Raw)
	workers := int(min(int64(runtime.GOMAXPROCS(0)), 1+s.Raw/loadShare))
	return e.table.Load(image, workers, func(restorers ...func(block []byte) error) error {
		for i, restore := range restorers {
			if progress != nil {
				restorers[i] = func(block []byte) error {
					defer report(len(block))
					return restore(block)
				}
			}
		}
		return s.BlocksTo(restorers...)
	})
}

// loadShare is how many bytes of a snapshot are worth another goroutine, which fills 2 MiB of
// pages only in part.
const loadShare = 16 << 20
