// Package listen has the helpers that all listeners share. It opens Unix sockets, replacing stale
// ones that a killed process has left, and tells whether a host is a loopback address.
//
// Applications do not need this package. They set the addresses of listeners in the Config of
// package weensydb.
package listen

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"runtime"
	"strings"
	"syscall"

	"weensydb/internal/base/sys/errno"
)

// Unix listens on the socket of that path. One that a process which was killed has left
// there is removed first.
func Unix(path string) (net.Listener, error) { return UnixMode(path, 0) }

// UnixMode is Unix for a socket with the given permission bits; 0 leaves them to the umask.
// On Linux, the socket has no wider permissions at any moment.
func UnixMode(path string, mode fs.FileMode) (net.Listener, error) {
	if mode != 0 && strings.HasPrefix(path, "@") && runtime.GOOS == "linux" {
		return nil, errors.New("an abstract socket has no permissions")
	}
	if err := removeDead(path); err != nil {
		return nil, err
	}
	if mode == 0 {
		return net.Listen("unix", path)
	}
	config := net.ListenConfig{Control: restrict(mode)}
	l, err := config.Listen(context.Background(), "unix", path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, mode); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// removeDead removes a socket on which nobody listens. One that answers is left
// alone, and so is anything else.
func removeDead(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().Type() != fs.ModeSocket:
		return nil // listening will fail, and say why
	}
	c, err := net.Dial("unix", path)
	switch {
	case err == nil:
		c.Close()
		return nil
	case errno.Is(err, syscall.ECONNREFUSED):
		return os.Remove(path)
	}
	return nil // it may be busy, or another user's: listening will fail, and say why
}

// IsLoopback reports whether a listener on host can be reached from this machine only.
func IsLoopback(host string) bool {
	if host == "localhost" {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback()
}
