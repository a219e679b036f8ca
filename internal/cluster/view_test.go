package cluster

import (
	"testing"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
)

func TestJointConfigurationIsChanging(t *testing.T) {
	for _, outgoing := range [][]uint64{nil, {1}} {
		v := view{membership: group.Membership{Voters: []uint64{1, 2, 3}, Outgoing: outgoing}}
		s := admin.NodeStatus{ID: 2}
		if v.describe(&s); s.Changing != (outgoing != nil) {
			t.Errorf("with the outgoing voters %v, Changing is %v", outgoing, s.Changing)
		}
	}
}
