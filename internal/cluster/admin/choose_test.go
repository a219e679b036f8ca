package admin

import (
	"testing"

	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/shard"
)

func TestCheckOneDatabase(t *testing.T) {
	const database, recovered, second, stranger = 1, 2, 3, 4
	member := func(group uint64, catalog *shard.Catalog) Probe {
		return Probe{Answer: founding.Answer{Cluster: group}, Catalog: catalog}
	}
	before := &shard.Catalog{Database: database, Shards: []shard.Shard{{Group: database}}}
	after := &shard.Catalog{Database: database, Shards: []shard.Shard{{Group: recovered}}}
	foreign := &shard.Catalog{Database: stranger, Shards: []shard.Shard{{Group: stranger}}}
	joiner := member(recovered, nil)
	for name, test := range map[string]struct {
		members []Probe
		same    bool
	}{
		"no members":                   {nil, true},
		"shards have just begun":       {[]Probe{member(database, nil), member(second, before)}, true},
		"another shard knows a joiner": {[]Probe{joiner, member(second, after)}, true},
		"its leader knows a joiner":    {[]Probe{member(second, before), joiner, member(recovered, before)}, true},
		"two clusters without shards":  {[]Probe{member(database, nil), member(stranger, nil)}, false},
		"two clusters with shards":     {[]Probe{member(second, after), member(stranger, foreign)}, false},
		"shard 0 was founded again":    {[]Probe{member(stranger, nil), member(second, before)}, false},
	} {
		if err := checkOneDatabase(test.members); (err == nil) != test.same {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
