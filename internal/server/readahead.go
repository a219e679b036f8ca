package server

import (
	"weensydb/internal/backend"
	"weensydb/internal/wire"
)

// maxReadAhead is how many keys and requests readAhead looks at.
const maxReadAhead = 256

// readAhead starts the disk reads of the gets behind the one that has begun to wait.
func (s *Session) readAhead(disk backend.Disk) {
	if s.tx != nil {
		return // the backend has seen all its keys
	}
	p := wire.Parser{MaxItemSize: int(s.env.MaxItemSize)}
	p.Reset(s.parser.Dialect, true)
	req, in := wire.Request{Op: s.req.Op, Keys: s.req.Keys}, s.in.rest()
	for range maxReadAhead {
		if req.Op != wire.Get || !req.NextKey() {
			n, ok := p.Next(in, &req)
			if in = in[n:]; !ok {
				return
			}
		}
		if (req.Op == wire.Get || req.Op == wire.MetaGet && req.Meta.Value) && !disk.ReadAhead(req.Key) {
			return
		}
	}
}
