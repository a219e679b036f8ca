package weensydb

import (
	"context"
	"io"

	"weensydb/internal/assembly"
	"weensydb/internal/version"
)

// Version of the database.
const Version = version.Source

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
type DB assembly.DB

func (db *DB) node() *assembly.DB { return (*assembly.DB)(db) }

// Open opens the database, and the listeners that c names: none, if Weensy and
// Memcache are empty. All mistakes of c are reported at once. A *ListenError says
// which address cannot be listened on.
func Open(c Config) (*DB, error) {
	db, err := assembly.Open(assembly.Config(c), nil)
	return (*DB)(db), err
}

// Close stops accepting, answers what connections have sent, closes them, makes
// durable what is not yet, in every mode, and gives back the memory. It waits for
// clients at most Config.DrainTimeout and then cuts them; its error is then
// context.DeadlineExceeded. If the log has failed it returns why. More calls
// return the same. Other methods, from the moment that Close begins, return
// ErrClosed; those under way end first.
func (db *DB) Close() error { return db.node().Close() }

// Failed returns a channel that is closed when the disk has refused a write or a
// sync of the log, or another program has removed or changed its files.
// That is final: whatever had not been answered by then has an
// unknown outcome, nothing more is taken, connections are closed, and the process
// should end. A cache has no log and never fails.
func (db *DB) Failed() <-chan struct{} { return db.node().Failed() }

// Err returns why the database has failed, or nil if it has not.
func (db *DB) Err() error { return db.node().Err() }

// Snapshot writes all that there is to the directory, at one instant and while
// the database goes on, so that the log can be cut and the next Open is faster. It
// happens by itself when the log has grown, and at Close. If ctx ends, the
// snapshot may be taken all the same.
func (db *DB) Snapshot(ctx context.Context) error { return db.node().Snapshot(ctx) }

// Backup takes a Snapshot and writes its bytes to w. "weensydb restore" makes a
// directory of them. If the disk has no space for the snapshot, it is written to w
// only. It then fails if w blocks for several seconds while it holds up writes or
// another snapshot.
func (db *DB) Backup(ctx context.Context, w io.Writer) error { return db.node().Backup(ctx, w) }

// MaxConns returns the bound on connections that is in force: Config.MaxConns,
// or less if the process may not open so many descriptors.
func (db *DB) MaxConns() int { return db.node().ServerConfig().MaxConns }
