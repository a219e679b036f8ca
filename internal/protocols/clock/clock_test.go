package clock

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"weensydb/internal/testutil"
)

// happening is an event of a random run, with what the definition says of it.
type happening struct {
	node    int
	lamport Lamport
	vector  Vector
	causes  map[int]bool // all events that happened before, by number
}

// run lets nodes do things and send each other messages.
func run(rng *rand.Rand, nodes, events int) []happening {
	var all []happening
	lamport, vector := make([]Lamport, nodes), make([]Vector, nodes)
	last := make([]int, nodes) // the newest event of each node, by number; -1: none
	for i := range last {
		last[i] = -1
	}
	for range events {
		node := rng.IntN(nodes)
		h := happening{node: node, causes: map[int]bool{}}
		inherit := func(from int) {
			if from >= 0 {
				h.causes[from] = true
				for c := range all[from].causes {
					h.causes[c] = true
				}
			}
		}
		inherit(last[node])
		if len(all) > 0 && rng.IntN(2) == 0 { // any event so far may have been a sending
			sent := rng.IntN(len(all))
			inherit(sent)
			h.lamport, h.vector = lamport[node].Receive(all[sent].lamport), vector[node].Receive(node, all[sent].vector)
		} else {
			h.lamport, h.vector = lamport[node].Tick(), vector[node].Tick(node)
		}
		vector[node], last[node] = h.vector, len(all)
		all = append(all, h)
	}
	return all
}

// TestClocks: both clocks keep their promise in random runs, and the Lamport clock
// does not keep the converse, which is why there are vectors.
func TestClocks(t *testing.T) {
	seed := testutil.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	misled := 0
	for range 200 {
		all := run(rng, 4, 40)
		for i, a := range all {
			for j, b := range all {
				if b.causes[i] != a.vector.Before(b.vector) {
					t.Fatalf("seed %d: event %d before %d is %t, not what %v and %v say", seed, i, j, b.causes[i], a.vector, b.vector)
				}
				if b.causes[i] && a.lamport >= b.lamport {
					t.Fatalf("seed %d: %d happened before %d, at %d and %d", seed, i, j, a.lamport, b.lamport)
				}
				if a.lamport < b.lamport && !b.causes[i] {
					misled++
				}
			}
		}
	}
	if misled == 0 {
		t.Error("a smaller Lamport time always meant that an event happened before")
	}
}

func ExampleVector() {
	var ann, ben Vector // nodes 0 and 1
	ann = ann.Tick(0)   // she sends a message
	other := ben.Tick(1)
	ben = other.Receive(1, ann) // he receives it
	fmt.Println(ann, ben, ann.Before(ben), !ann.Before(other) && !other.Before(ann))
	// Output: [1] [1 2] true true
}
