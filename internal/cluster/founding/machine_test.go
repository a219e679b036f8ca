package founding

import (
	"strings"
	"testing"
)

func TestReasonsToWait(t *testing.T) {
	settings := Settings{Voters: 3, MaxItemSize: 1}
	node := func(n uint64) Node { return Node{Process: n, Disk: n, Address: string(rune('a' - 1 + n))} }
	empty := func(n Node, s Settings) Answer {
		return Answer{Address: n.Address, Empty: &State{Node: n, Settings: s}}
	}
	b, c := empty(node(2), settings), empty(node(3), settings)
	var crowd []Answer
	for n := range uint64(MaxNodes) {
		crowd = append(crowd, empty(node(n+2), settings))
	}
	for want, answers := range map[string][]Answer{
		"an answer from d: silence":          {b, c, {Address: "d", Failure: "silence"}},
		"--join leads to 2, including this":  {empty(node(1), settings), b, b},
		"c to be started with --bootstrap":   {b, empty(node(3), Settings{MaxItemSize: 1})},
		"c to get the same permit":           {b, empty(node(3), Settings{Voters: 3, MaxItemSize: 1, Permit: 1})},
		"it is any on c and none here":       {b, empty(node(3), Settings{Voters: 3, MaxItemSize: 1, Evict: "any"})},
		"it is 5 on c and 3 here":            {b, empty(node(3), Settings{Voters: 5, MaxItemSize: 1})},
		"it is 2 bytes on c and 1 here":      {b, empty(node(3), Settings{Voters: 3, MaxItemSize: 2})},
		"two advertise b":                    {b, empty(Node{Process: 3, Disk: 3, Address: "b"}, settings)},
		"empty that of c, which is the same": {b, empty(Node{Process: 3, Disk: 2, Address: "c"}, settings)},
		"at most 9 nodes":                    crowd,
		"b to reach the same 3 nodes":        {b, c},
		"b and c belong to different ones":   {{Address: "b", Cluster: 1}, {Address: "c", Cluster: 2}},
	} {
		m := Machine{Self: node(1), Settings: settings, Record: Record{Disk: 1}}
		if d := m.Step(answers, nil); d.Action != Wait || !strings.Contains(d.Reason, want) {
			t.Errorf("got %+v, want to wait for %q", d, want)
		}
	}
}
