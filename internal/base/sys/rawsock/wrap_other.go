//go:build !linux || race

package rawsock

import "net"

// Wrap returns c. The race detector needs the ordinary calls, from which it learns that a write
// to a socket precedes the read of its data.
func Wrap(c net.Conn) net.Conn { return c }
