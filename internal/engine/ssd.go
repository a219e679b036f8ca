package engine

import (
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/errs"
	"weensydb/internal/storage/ssd"
	"weensydb/internal/storage/store"
)

// SSDCounters returns the counters of the SSD files, or nil if there are none.
func (e *Engine) SSDCounters() *ssd.Stats {
	if e.ssd == nil {
		return nil
	}
	return e.ssd.Stats()
}

// ReadAhead implements backend.Disk.
func (e *Engine) ReadAhead(key []byte) bool {
	ref, onSSD := e.table.Locate(key)
	return !onSSD || e.ssd.ReadAhead(ref)
}

// ReadAheadAll starts the disk reads for keys, as far as the SSD accepts them.
func (l *Local) ReadAheadAll(keys []string) {
	if l.ssd == nil || !l.Calls.Enter() {
		return
	}
	defer l.Calls.Leave()
	for _, key := range keys {
		if !l.ReadAhead([]byte(key)) {
			return
		}
	}
}

func lacksValue(it store.Copied) bool { return len(it.Value) < it.Length }

// readPage reads the values of a page that are on the SSD, and omits the items that are lost.
// It fails if the cache is closed first.
func (e *Engine) readPage(c *store.Cursor) error {
	for _, it := range c.Page {
		e.ReadAhead([]byte(it.Key))
	}
	var call backend.Call
	for i := range c.Page {
		if it := &c.Page[i]; lacksValue(*it) {
			call.Request = store.Request{Op: store.Get, Key: []byte(it.Key), NoBump: true, Uncounted: true}
			if _, err := call.Run(e, untilDone{e.closing}); err != nil {
				return err
			}
			if call.Result.Status == store.OK {
				it.Item, it.Value, it.Length = call.Result.Item, call.Result.Value, call.Result.ValueLen
			}
		}
	}
	c.Page = slices.DeleteFunc(c.Page, lacksValue)
	return nil
}

// untilDone is a backend.Waiter that gives up only when closing is closed.
type untilDone struct{ closing <-chan struct{} }

func (w untilDone) Err() error {
	if chans.IsClosed(w.closing) {
		return errs.ErrClosed
	}
	return nil
}

func (w untilDone) Wait(_ backend.Wait, done <-chan struct{}) error {
	select {
	case <-done:
		return nil
	case <-w.closing:
		return errs.ErrClosed
	}
}
