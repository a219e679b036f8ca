package host

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"strings"

	"weensydb/internal/backend/config"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/base/sys/listen"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/wire"
)

// A Listener accepts the clients of one dialect.
type Listener struct {
	net.Listener
	Dialect wire.Dialect
}

// Listeners are the client listeners of a server, in the order of its configuration.
type Listeners []Listener

// first returns the first address of a dialect as it was bound, or "" if there is none.
func (all Listeners) first(d wire.Dialect) string {
	for _, l := range all {
		if l.Dialect == d {
			return FormatAddr(l.Addr())
		}
	}
	return ""
}

// Close closes all listeners.
func (all Listeners) Close() {
	for _, l := range all {
		l.Close()
	}
}

// ownSocketFiles takes over the removal of the Unix sockets with a relative path, and returns their absolute
// paths. A listener would look for its file in the working directory that the process has at that time.
func (all Listeners) ownSocketFiles() (paths []string) {
	for _, l := range all {
		unix, ok := l.Listener.(*net.UnixListener)
		if name := l.Addr().String(); ok && !filepath.IsAbs(name) && !strings.HasPrefix(name, "@") {
			unix.SetUnlinkOnClose(false)
			paths = append(paths, disk.Anchor(name))
		}
	}
	return paths
}

// FormatAddr returns an address as "host:port" or "unix:/path".
func FormatAddr(a net.Addr) string {
	if a.Network() == "unix" {
		return "unix:" + a.String()
	}
	return a.String()
}

// Listen opens all listeners that c names, or none.
func Listen(c *config.Settings) (listeners Listeners, err error) {
	lockcheck.NoneHeld("listen")
	var errs []error
	open := func(addrs []string, d wire.Dialect) {
		for _, addr := range addrs {
			l, err := listenOn(addr, c.SocketMode)
			if err != nil {
				errs = append(errs, &ListenError{Listener: d.String(), Address: addr, Err: err})
				continue
			}
			listeners = append(listeners, Listener{Listener: l, Dialect: d})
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
		return endpoint.ListenTCP("tcp", addr)
	}
	return listen.UnixMode(path, mode)
}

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
