package memcached

import (
	"fmt"
	"net"
	"slices"
)

// portFileVariable names a file to which memcached writes its ports. Test harnesses that start it
// with -p -1 wait for the file.
const portFileVariable = "MEMCACHED_PORT_FILENAME"

// portLines returns the content of that file.
func (s *settings) portLines() (text string) {
	bothFamilies := slices.ContainsFunc(s.listen, func(a address) bool { return a.host == "" })
	for _, l := range s.listeners {
		addr := l.Addr().(*net.TCPAddr)
		if addr.IP.To4() != nil || bothFamilies && addr.IP.IsUnspecified() {
			text += fmt.Sprintf("TCP INET: %d\n", addr.Port)
		}
		if addr.IP.To4() == nil {
			text += fmt.Sprintf("TCP INET6: %d\n", addr.Port)
		}
	}
	return text
}
