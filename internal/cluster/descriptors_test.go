package cluster

import (
	"testing"

	"weensydb/internal/backend/admission"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/shard"
)

func TestPeerDescriptors(t *testing.T) {
	catalogOf := func(shards int) *shard.Catalog {
		c := new(shard.Catalog)
		for id := range shards {
			c.Shards = append(c.Shards, shard.Shard{ID: id, Addresses: make([]string, 3)})
		}
		return c
	}
	for _, c := range []struct {
		name      string
		needed    int
		wantConns int
	}{
		{"a node that is joining", peerDescriptors(0, nil, 0), 1000},
		{"the largest group", peerDescriptors(founding.MaxNodes, nil, 0), 1000},
		{"7 shards", peerDescriptors(3, catalogOf(7), 1), 1000},
		{"64 shards", peerDescriptors(3, catalogOf(64), 1), 658},
	} {
		gate := admission.NewGate(admission.Limits{MaxConns: 1000, Descriptors: 1000}, nil)
		gate.ReserveDescriptors(c.needed)
		if got := gate.MaxConns(); got != c.wantConns {
			t.Errorf("%s: %d descriptors are reserved, which leaves %d connections, want %d", c.name, c.needed, got, c.wantConns)
		}
	}
}
