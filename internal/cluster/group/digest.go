package group

import (
	"crypto/sha256"
	"encoding/binary"
	"sync"

	"weensydb/internal/storage/store"
)

// Digest returns a hash of the live state of t: the items that are alive at its clock, locks,
// mailboxes, prepared transactions and flushes. Access times, waiters, what is left of leases and when
// the sessions of stamps end are local, and do not count. Replicas agree at equal positions and clocks of the Image.
//
// It takes a snapshot, so it waits for any other. The clock must not move meanwhile.
func Digest(t *store.Table) (sum uint64, at store.Image) {
	var (
		mu     sync.Mutex
		buffer []byte
		shared store.Record
	)
	clock := t.Clock(0)
	add := func() {
		hash := sha256.Sum256(buffer)
		sum += binary.LittleEndian.Uint64(hash[:]) // a sum does not depend on the order
	}
	at = t.Snapshot(0, store.Sink{
		Room:  func() bool { return true },
		Await: func() {},
		Item: func(position uint64, r *store.Record) {
			if r.Effects[0].Kind == store.Note {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			shared.Now, shared.Effects = r.Now, append(shared.Effects[:0], r.Effects...)
			if e := &r.Effects[0]; e.Kind == store.Put {
				if e.Item.Expiry != store.Never && e.Item.Expiry <= clock {
					return
				}
				shared.Now = 0 // the access time
			}
			for i := range shared.Effects {
				shared.Effects[i].Item.Fetched = false
			}
			buffer = store.AppendItem(buffer[:0], position, &shared)
			add()
		},
	})
	buffer = (&store.Image{Floor: at.Floor, FlushDue: at.FlushDue}).AppendTo(buffer[:0])
	add()
	return sum, at
}
