package weensydb

import (
	"net"

	"weensydb/internal/assembly"
	"weensydb/wire"
)

// Serve speaks memcached's protocols on a listener of the
// caller's, until l or the database is closed; it closes l. What it returns then
// wraps net.ErrClosed or ErrClosed.
//
// Any stream will do, such as TLS or a pipe. Config's limits hold, with those of
// other listeners. Where l listens is the caller's decision: Config.Insecure is
// not asked. If Config.Security has a certificate, Serve adds TLS itself, unless
// l is a Unix socket.
func (db *DB) Serve(l net.Listener) error { return db.node().Serve(l, wire.Memcache) }

// ServeWeensy is Serve for the WeensyDB dialect.
func (db *DB) ServeWeensy(l net.Listener) error { return db.node().Serve(l, wire.Weensy) }

// WeensyAddr returns the first address of the WeensyDB dialect as it was bound,
// in the form of Config.Weensy, or "" if there is none.
func (db *DB) WeensyAddr() string { return db.node().Addr(wire.Weensy) }

// MemcacheAddr returns the first address of memcached's protocols as it was
// bound, in the form of Config.Memcache, or "" if there is none.
func (db *DB) MemcacheAddr() string { return db.node().Addr(wire.Memcache) }

// A ListenError reports an address that could not be listened on. Its fields are Listener ("weensy"
// or "memcache"), Address (as in Config) and Err. It unwraps to Err, the system's error, such as
// syscall.EADDRINUSE.
type ListenError = assembly.ListenError
