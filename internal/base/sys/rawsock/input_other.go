//go:build !unix

package rawsock

import "net"

// HasInput reports false.
func HasInput(net.Conn) bool { return false }
