// Package alternate orders the measurements of a benchmark that compares several candidates.
package alternate

import "iter"

// Rounds yields the round and the candidate of each measurement, both counted from 0. Every round
// has each candidate once, and reverses the order of the previous round, so that a drift in the
// machine's speed favors none of them.
func Rounds(rounds, candidates int) iter.Seq2[int, int] {
	return func(yield func(round, candidate int) bool) {
		for round := range rounds {
			for i := range candidates {
				if round%2 == 1 {
					i = candidates - 1 - i
				}
				if !yield(round, i) {
					return
				}
			}
		}
	}
}
