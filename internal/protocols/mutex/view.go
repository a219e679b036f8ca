package mutex

import (
	"slices"

	"weensydb/machine"
)

// View says which nodes take part. All of them have to reply to a request, and they
// are a majority of the nodes that there are.
type View struct {
	Number  uint64           `json:"number"` // the last 8 bits: whose proposal it was
	Members []machine.NodeID `json:"members"`
}

func (v View) has(id machine.NodeID) bool { return slices.Contains(v.Members, id) }

// next returns a number that is larger than that of v, and that no other proposer
// takes: the rank of each is another.
func (v View) next(rank int) uint64 { return (v.Number>>8+1)<<8 | uint64(rank) }

// maxView is the largest number that is believed, so that there is always a larger one.
const maxView = 1 << 55

// possible reports whether a view can be one of these nodes. Both are in the order of
// the names.
func (v View) possible(nodes []machine.NodeID) bool {
	if v.Number > maxView || len(v.Members) > len(nodes) || len(v.Members) < majority(nodes) {
		return false
	}
	for i, id := range v.Members {
		if !slices.Contains(nodes, id) || i > 0 && v.Members[i-1] >= id {
			return false
		}
	}
	return true
}

func majority(nodes []machine.NodeID) int { return len(nodes)/2 + 1 }
