package dsm

import (
	"bytes"
	"context"
)

// Update calls f with a private copy of the region's memory, and commits its changes atomically.
// The package documentation gives the rules for f. If f returns an error, Update returns it and
// changes nothing.
//
// Updates are strictly serializable. f sees a consistent state, and is called again if a page
// that it has touched changes before the commit, until ctx ends. It may read the whole region,
// but can change only MaxUpdatePages; beyond that the error is ErrTooLarge. An update of that
// size needs a home with at least 64 MiB of memory.
//
// An update takes effect once, even if a failover loses the home's reply. If the error is
// client.ErrUnknownOutcome it may have taken effect; after any other error it has not.
func (r *Region) Update(ctx context.Context, f func(mem []byte) error) error {
	if r.access != ReadWrite {
		return failed("update", r.name, ErrReadOnly)
	}
	w, err := r.newWindow(ReadWrite)
	if err != nil {
		return failed("update", r.name, err)
	}
	defer release(w.mem)
	var result error // of f
	err = r.transact(ctx, func() (read snapshot, writes map[int][]byte, err error) {
		if read, result, err = w.complete(ctx, r.cache, f); result == nil && err == nil {
			writes = w.changes()
		}
		return read, writes, err
	})
	if err != nil {
		return failed("update", r.name, err)
	}
	return result
}

// changes returns the pages that differ from what they were filled with.
func (w *window) changes() map[int][]byte {
	changed := map[int][]byte{}
	for n, p := range w.pages {
		if !bytes.Equal(w.page(n), p.data) {
			changed[n] = w.page(n)
		}
	}
	return changed
}
