package weensydb

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strings"

	"weensydb/internal/setup"
	"weensydb/listen"
	"weensydb/lockcheck"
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
func (db *DB) Serve(l net.Listener) error { return db.serve(l, wire.Memcache) }

// ServeWeensy is Serve for the WeensyDB dialect.
func (db *DB) ServeWeensy(l net.Listener) error { return db.serve(l, wire.Weensy) }

func (db *DB) serve(l net.Listener, d wire.Dialect) error {
	db.server.Serve(l, d) // ends for one reason only, and does not say for which
	err := net.ErrClosed
	if db.engine.Calls.Closed() {
		err = ErrClosed
	}
	return fmt.Errorf("serve %s on %s: %w", d, setup.FormatAddr(l.Addr()), err)
}

// listen opens all listeners, or none.
func (c Config) listen() (listeners setup.Listeners, err error) {
	lockcheck.NoneHeld("listen")
	var errs []error
	open := func(addrs []string, d wire.Dialect) {
		for _, addr := range addrs {
			l, err := listenOn(addr, c.SocketMode)
			if err != nil {
				errs = append(errs, &ListenError{Listener: d.String(), Address: addr, Err: err})
				continue
			}
			listeners = append(listeners, setup.Listener{Listener: l, Dialect: d})
		}
	}
	open(c.Weensy, wire.Weensy)
	open(c.Memcache, wire.Memcache)
	if len(errs) > 0 {
		listeners.Close()
		return nil, errors.Join(errs...)
	}
	return listeners, nil
}

func listenOn(addr string, mode fs.FileMode) (net.Listener, error) {
	path, ok := strings.CutPrefix(addr, "unix:")
	if !ok {
		return net.Listen("tcp", addr)
	}
	return listen.UnixMode(path, mode)
}

// WeensyAddr returns the first address of the WeensyDB dialect as it was bound,
// in the form of Config.Weensy, or "" if there is none.
func (db *DB) WeensyAddr() string { return db.listeners.First(wire.Weensy) }

// MemcacheAddr returns the first address of memcached's protocols as it was
// bound, in the form of Config.Memcache, or "" if there is none.
func (db *DB) MemcacheAddr() string { return db.listeners.First(wire.Memcache) }

// A ListenError says which address could not be listened on. It unwraps to the
// system's error, such as syscall.EADDRINUSE.
type ListenError struct {
	Listener string // weensy or memcache
	Address  string // as in Config
	Err      error
}

func (e *ListenError) Error() string {
	return fmt.Sprintf("%s: cannot listen on %s: %v", e.Listener, e.Address, e.Err)
}

func (e *ListenError) Unwrap() error { return e.Err }
