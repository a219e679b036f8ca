package store

import "weensydb/internal/core/storehook"

// With short touches, a request that only replaces one expiry time by another is logged as a Retime,
// without the value. In memory its effect remains a Put, so observers get the whole item.
//
// A replay must still have the item when it reaches the Retime, although it reclaims expired items by
// the times of the records. Two rules ensure that:
//
//   - A Retime is appended only while the clock is before the old expiry time. No earlier record,
//     round or snapshot can then have a time at which the item had expired.
//   - A Replayer advances the clock only when it has applied all queued changes.
//
// A snapshot has the item because the touch saves it first. See snapshot.exported for a touch on another shard.

func init() {
	storehook.SetShortTouches = func(t storehook.Table, on bool) { t.(*Table).shortTouches.Store(on) }
	storehook.TakeLostTouches = func(t storehook.Table) uint64 { return t.(*Table).lostTouches.Swap(0) }
}

// onlyRetimes reports whether e replaces the expiry time of cur by another, and changes nothing else.
func (e *Effect) onlyRetimes(cur *view) bool {
	return e.same && cur.Expiry != Never && e.Item.Expiry != Never && e.Item.Won == cur.Won
}

// loggedKind returns the kind that e has in the log.
func (e *Effect) loggedKind() Kind {
	if e.asRetime {
		return Retime
	}
	return e.Kind
}

// touchIsLate reports whether res is a short touch whose item has expired since it was decided. The caller
// holds appendMu.
func (t *Table) touchIsLate(res *Result) bool {
	return res.record.Effects[0].asRetime && t.clock.now() >= res.Before
}

// expand returns the Put that the Retime e stands for. cur is its item.
func (e *Effect) expand(cur *view) Effect {
	put := Effect{Kind: Put, Key: e.Key, Item: cur.Item, FreshCAS: e.FreshCAS, parts: [2]piece{cur.value}}
	put.Item.Expiry, put.Item.LastAccess, put.Item.Fetched = e.Item.Expiry, e.Item.LastAccess, false
	return put
}

// noteLostTouch counts a Retime without an item. A finished selection leaves out items on purpose.
func (t *Table) noteLostTouch() {
	if t.selection == nil || t.selection.survey != nil {
		t.lostTouches.Add(1)
	}
}
