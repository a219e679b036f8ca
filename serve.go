package weensydb

import (
	"net"

	"weensydb/internal/server/host"
	"weensydb/internal/wire"
)

// Serve serves memcached's protocols on l until l or the database is closed. It then closes l, and
// returns an error that wraps net.ErrClosed or ErrClosed.
//
// l may be any stream listener, such as TLS or a pipe. Its connections count toward the limits in
// Config, together with those of other listeners. Serve does not check l's address, whatever
// Config.Insecure says. If Config.Security has a certificate, Serve adds TLS, unless l is a Unix
// socket.
func (db *DB) Serve(l net.Listener) error { return db.node().Serve(l, wire.Memcache) }

// ServeWeensy is like Serve, but for the WeensyDB dialect.
func (db *DB) ServeWeensy(l net.Listener) error { return db.node().Serve(l, wire.Weensy) }

// WeensyAddr returns the bound address of the first listener in Config.Weensy, in the same format,
// or "" if there is none.
func (db *DB) WeensyAddr() string { return db.node().Host().Addr(wire.Weensy) }

// MemcacheAddr returns the bound address of the first listener in Config.Memcache, in the same
// format, or "" if there is none.
func (db *DB) MemcacheAddr() string { return db.node().Host().Addr(wire.Memcache) }

// A ListenError reports an address that could not be listened on. Its fields are Listener ("weensy",
// "memcache" or "http"), Address (as in Config) and Err. It unwraps to Err, the system's error, such as
// syscall.EADDRINUSE.
type ListenError = host.ListenError
