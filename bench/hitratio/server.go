//go:build linux

package main

import (
	"fmt"
	"strconv"
	"syscall"
	"time"

	"weensydb/bench/rival"
)

// rivals returns memcached and WeensyDB with the same number of MiB, and
// WeensyDB with so many for the items alone: an eighth of its memory is for
// connections.
func rivals(p rival.Programs, mib int) []rival.Rival {
	serve := func(name string, memory int) rival.Rival {
		p := p
		p.Memory = strconv.Itoa(memory)
		return p.Weensy(fmt.Sprintf(name, mib), "--cache")
	}
	return []rival.Rival{
		p.MemcachedServer(fmt.Sprintf("memcached -m %d", mib), "-m", strconv.Itoa(mib), "-t", "1"),
		serve("weensydb --memory %dM", mib<<20),
		serve("weensydb, %dM of items", (mib<<20)*8/7+1),
	}
}

// server is a running rival with one connection.
type server struct {
	*client
	*rival.Server
}

// playTimeout limits the life of a connection.
const playTimeout = time.Hour

func start(r rival.Rival, dir string) (*server, error) {
	s, err := r.Start(dir, rival.StartTimeout)
	if err != nil {
		return nil, err
	}
	conn, err := s.Dial(playTimeout)
	if err != nil {
		s.End(syscall.SIGKILL)
		return nil, err
	}
	return &server{newClient(conn), s}, nil
}

func (s *server) stop() {
	s.conn.Close()
	s.End(syscall.SIGKILL)
}
