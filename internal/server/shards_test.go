package server

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/wire"
)

type shardedRouter struct {
	*fakeRouter
	owners *[slot.Count]uint8
}

func (r shardedRouter) Directory() (uint64, *[slot.Count]uint8, int) { return 7, r.owners, 2 }

func TestUnavailableShardFailsOnlyItsRequest(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask("nowait\r\nget down\r\n", "OK\r\n")
	w := r.take(t, 1)
	w.Deliver(w.ticket, []byte("ignored"), true, backend.Unavailable)
	c.ask("", wire.ErrShard+"\r\n")
	c.ask("get up\r\n", "")
	r.answer(r.take(t, 1), 1)
	c.ask("", "END\r\n")
}

func TestShardsListsTheOwners(t *testing.T) {
	r := shardedRouter{newFakeRouter(), &[slot.Count]uint8{5: 2, 6: 2}}
	c := r.connect(t)
	c.ask("shards\r\nshards 3\r\nshards x\r\n", "END\r\nEND\r\n"+wire.ErrFormat+"\r\n")
	c.pool.env.router = r
	c.ask("shards\r\n", "SHARD 2 follower 7\r\nSLOTS 0 4 0\r\nSLOTS 5 6 2\r\nSLOTS 7 16383 0\r\nEND\r\n")
	r.lead()
	c.ask("shards 7\r\n", "SHARD 2 leader 7\r\nEND\r\n")

	var longest strings.Builder
	for i := range r.owners {
		r.owners[i] = uint8(i % 64)
		fmt.Fprintf(&longest, "SLOTS %d %d %d\r\n", i, i, i%64)
	}
	c.ask("shards 8\r\n", "SHARD 2 leader 7\r\n"+longest.String()+"END\r\n")
}
