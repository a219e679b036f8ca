package weensydb

import (
	"context"

	"weensydb/internal/base/errs"
	"weensydb/internal/storage/store"
)

// A txReader is the Coordinator of one Update or Prepare. Checking all earlier reads at each new one would take
// quadratic time. But an item that was last written before the latest such check was also current at that check, so it
// is consistent with the earlier reads even if those have changed since. A commit checks all reads again.
type txReader struct {
	embedded
	items    map[string]Item // as they were at the latest check
	position uint64          // the log had reached it at that check
}

// Reread returns the known keys as they were at the latest check, if it can.
func (r *txReader) Reread(ctx context.Context, keys []string, known int) (_ map[string]Item, err error) {
	if known > 0 && len(keys) == known+1 && len(keys) <= store.MaxRequests {
		added, err := r.addIfOlder(ctx, keys[known])
		if added || err != nil {
			return r.items, err
		}
	}
	r.items, r.position, err = r.reread(ctx, keys, known)
	return r.items, err
}

// addIfOlder adds the item of key, if it is unchanged since the latest check. A miss proves nothing, because an item
// expires without a position.
func (r *txReader) addIfOlder(ctx context.Context, key string) (added bool, err error) {
	c := r.db.newCall("Update", store.Get, key)
	defer c.free()
	err = r.db.run(ctx, ctx, c)
	switch {
	case err == ErrNotFound:
		return false, nil
	case err != nil:
		return false, errs.AtStep(key, err)
	case c.Result.Position > r.position, c.Result.Position == 0: // a backend may omit a stable position
		return false, nil
	case len(c.Result.Value) > store.MaxTransaction: // reread reports the error
		return false, nil
	}
	r.items[key] = markedItem(key, &c.Result.Outcome)
	return true, nil
}
