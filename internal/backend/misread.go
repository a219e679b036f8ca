package backend

import "weensydb/internal/wire"

// ErrorReadsAsMiss reports whether a memcached library could report a miss if it got an error line
// in reply to the first request in input. libmemcached does so for a get, which may also follow a
// request with noreply. An incomplete or binary request counts as a get.
func ErrorReadsAsMiss(input []byte) bool {
	parser := wire.Parser{Dialect: wire.Memcache, MaxItemSize: len(input)}
	var first wire.Request
	_, complete := parser.Next(input, &first)
	return !complete || parser.Dialect == wire.Binary || first.Op == wire.Get || first.NoReply
}
