package backend

import "weensydb/internal/storage/store"

// A Proof shows without a round that a node still led its group at some moment after a read arrived.
type Proof uint8

// The kinds of proofs. Package replica has their rules.
const (
	Unproven Proof = iota
	ByWitness
	ByLease
)

// A Reader executes gets on a leader.
type Reader interface {
	// Prove returns a Proof for all reads that have arrived before the call. witness is 0, or a node
	// that had not passed the leader's term after they began.
	Prove(witness uint64) Proof

	// Read is Backend.Execute without a ticket. The barrier is 0 if the result needs no round. It reports
	// false if nothing has happened, because the request must wait or go to another node.
	Read(proof Proof, req *store.Request, res *store.Result) bool
}

// TryRead executes req if it is a get with a proof that need not wait, and reports whether it has. A get that
// changes its item rests on that record, and so still waits for a round.
func TryRead(r Reader, proof Proof, req *store.Request, res *store.Result) bool {
	return proof != Unproven && req.Op == store.Get && r.Read(proof, req, res)
}
