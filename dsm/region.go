package dsm

import (
	"context"
	"iter"
	"os"
	"sync"

	"weensydb/client"
)

// DB is the home of regions: a *client.Client or a *weensydb.DB. A region is stored under the
// prefix dsm/NAME/. Attaching needs the read right there, and any change the write right;
// otherwise the error is client.ErrDenied. A cache fails with client.ErrNoLog.
type DB interface {
	Coordinator() client.Coordinator
	Position(ctx context.Context) (uint64, error)
	Watch(ctx context.Context, prefix string, options ...client.WatchOption) iter.Seq2[client.Event, error]
	All(ctx context.Context, prefix string) iter.Seq2[client.Item, error]
}

// A Region is an attachment to a region whose home is a database. It keeps up to two copies of each
// page that it has read. The methods may be called from any goroutine.
type Region struct {
	layout
	access Access
	home   client.Coordinator
	cache  *cache
	unit   int // how many pages a page of this machine holds

	viewMu sync.RWMutex // held for reading while a function runs on view
	view   *window      // shared by Views; nil before the first
}

// Attach attaches an existing region. It copies no page yet. ctx limits only the call; the Region
// follows the region's updates until Detach.
func Attach(ctx context.Context, db DB, name string, access Access) (*Region, error) {
	if err := checkAttach(name, access); err != nil {
		return nil, failed("attach", name, err)
	}
	l, _, err := readHeader(ctx, db, name)
	if err != nil {
		return nil, failed("attach", name, err)
	}
	c, err := startCache(ctx, db, l)
	if err != nil {
		return nil, failed("attach", name, err)
	}
	return &Region{layout: l, access: access, home: db.Coordinator(), cache: c, unit: max(1, os.Getpagesize()/PageSize)}, nil
}

// Size returns the size of the region in bytes.
func (r *Region) Size() int { return r.size }

// Sync waits until the Region's copies include every update that was committed before the call.
func (r *Region) Sync(ctx context.Context) error { return failed("sync", r.name, r.cache.sync(ctx)) }

// Detach frees the copies, and may wait for the functions of running Views. The region stays at
// its home. Further calls do nothing.
func (r *Region) Detach() error {
	r.cache.close()
	r.viewMu.Lock()
	defer r.viewMu.Unlock()
	return failed("detach", r.name, r.dropView())
}
