package weensydb

import (
	"context"
	"errors"
	"io"
	"sync"

	"weensydb/internal/engine"
	"weensydb/internal/setup"
	"weensydb/internal/version"
	"weensydb/server"
	"weensydb/stable"
)

// Version of the database.
const Version = version.Source

// protocolVersion is what the version command answers: first the memcached whose
// protocol is spoken, since clients decide by it what they may send.
var protocolVersion = "1.6.45-weensydb-" + version.String()

// DB is an open database with its listeners, if it has any. Its methods may be
// called from any goroutine.
//
// Each operation takes effect at one instant, entirely or not at all, for other
// goroutines and for clients on the network alike. It does nothing if ctx has
// ended. If ctx ends while the operation, which has taken effect, waits for the
// log, the error is both ErrUnknownOutcome and ctx's.
//
// Keys have 1 to 250 bytes, none of them a blank or a line end. Values are
// copied, in and out. An operation that fails returns an *OpError.
type DB struct {
	config    Config
	engine    *engine.Local
	server    *server.Server
	listeners setup.Listeners
	serving   sync.WaitGroup
	drained   chan struct{} // closed when the server has shut down
	closeOnce sync.Once
	closeErr  error
}

// Open opens the database, and the listeners that c names: none, if Weensy and
// Memcache are empty. All mistakes of c are reported at once. A *ListenError says
// which address cannot be listened on.
func Open(c Config) (*DB, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	minSegment := c.SegmentSize
	setDefault(&minSegment, firstSegmentSize)
	c, settings := c.resolve(1)
	local, err := c.openEngine(settings.Engine, minSegment)
	if err != nil {
		return nil, err
	}
	db := &DB{config: c, engine: local, drained: make(chan struct{})}
	settings.Server.Executor, settings.Server.Buffers = local.Engine, local.Buffers()
	db.server = server.New(settings.Server)
	if db.listeners, err = settings.Listen(); err != nil {
		return nil, errors.Join(err, local.Close())
	}
	db.start()
	return db, nil
}

// openEngine recovers the data, or creates an empty cache.
func (c *Config) openEngine(settings engine.Config, minSegment int64) (*engine.Local, error) {
	if c.Cache {
		return engine.NewCache(settings), nil
	}
	return engine.Open(settings, stable.Options{
		Dir: c.Dir, MinSegmentSize: minSegment, SegmentSize: c.SegmentSize, Mode: modes[c.Durability], Progress: c.Progress,
		Retain: engine.RetainedLog(settings.Memory),
	})
}

// start serves the listeners, all of which are open.
func (db *DB) start() {
	db.engine.Start()
	go db.watch()
	for _, l := range db.listeners {
		db.serving.Add(1)
		go func() {
			defer db.serving.Done()
			if err := db.server.Serve(l.Listener, l.Dialect); !errors.Is(err, server.ErrClosed) {
				db.config.Logger.Error("listener failed", "address", l.Addr().String(), "error", err)
			}
		}()
	}
}

// watch ends all sessions when the log fails.
func (db *DB) watch() {
	select {
	case <-db.Failed():
		db.server.Abort()
	case <-db.drained:
	}
}

// Close stops accepting, answers what connections have sent, closes them, makes
// durable what is not yet, in every mode, and gives back the memory. It waits for
// clients at most Config.DrainTimeout and then cuts them; its error is then
// context.DeadlineExceeded. If the log has failed it returns why. More calls
// return the same. Other methods, from the moment that Close begins, return
// ErrClosed; those under way end first.
func (db *DB) Close() error {
	db.closeOnce.Do(func() {
		db.engine.Calls.Close()
		ctx, cancel := context.WithTimeout(context.Background(), db.config.DrainTimeout)
		defer cancel()
		db.engine.ReportProgress(ctx)
		db.closeErr = db.server.Shutdown(ctx)
		db.serving.Wait()
		close(db.drained)
		db.closeErr = errors.Join(db.closeErr, db.engine.Close())
	})
	return db.closeErr
}

// Failed returns a channel that is closed when the disk has refused a write or a
// sync of the log, or another program has removed or changed its files.
// That is final: whatever had not been answered by then has an
// unknown outcome, nothing more is taken, connections are closed, and the process
// should end. A cache has no log and never fails.
func (db *DB) Failed() <-chan struct{} { return db.engine.Failed() }

// Err returns why the database has failed, or nil if it has not.
func (db *DB) Err() error { return db.engine.Err() }

// Snapshot writes all that there is to the directory, at one instant and while
// the database goes on, so that the log can be cut and the next Open is faster. It
// happens by itself when the log has grown, and at Close. If ctx ends, the
// snapshot may be taken all the same.
func (db *DB) Snapshot(ctx context.Context) error { return db.engine.TakeSnapshot(ctx) }

// Backup takes a Snapshot and writes its bytes to w. "weensydb restore" makes a
// directory of them. If the disk has no space for the snapshot, it is written to w
// only. It then fails if w blocks for several seconds while it holds up writes or
// another snapshot.
func (db *DB) Backup(ctx context.Context, w io.Writer) error { return db.engine.Backup(ctx, w) }

// MaxConns returns the bound on connections that is in force: Config.MaxConns,
// or less if the process may not open so many descriptors.
func (db *DB) MaxConns() int { return db.config.MaxConns }
