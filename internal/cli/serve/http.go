package serve

import (
	"errors"
	"net"
	"strconv"
	"strings"
)

// CheckHTTP validates the address of the HTTP listener. mayExpose permits one that other
// machines can reach.
func CheckHTTP(addr string, mayExpose bool) error {
	_, port, err := net.SplitHostPort(addr)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	switch {
	case err != nil || strings.HasPrefix(addr, "unix:"):
		return errors.New("must be host:port, with a port from 0 to 65535")
	case IsExposed(addr) && !mayExpose:
		return errors.New("reachable from other machines without authentication: listen on 127.0.0.1, configure users or a client CA, or pass --insecure")
	}
	return nil
}
