package store

import "fmt"

// CheckUndone checks the invariants, and that no part of the Table knows a position after its last.
func CheckUndone(t *Table) error {
	newest := max(t.locks.position(), t.locks.ledgerPosition(), t.flushSet.Load(), t.floor.Load())
	for i := range t.stripes {
		newest = max(newest, t.stripes[i].released)
	}
	if newest > t.last {
		return fmt.Errorf("position %d is still in use after %d", newest, t.last)
	}
	return t.checkInvariants()
}

// DescribeCoordination returns what a snapshot leaves out about locks and prepared transactions.
func DescribeCoordination(t *Table) string {
	held := map[string]string{}
	for i := range t.stripes {
		for key, p := range t.stripes[i].holders {
			held[key] = p.Name
		}
	}
	m := &t.locks
	return fmt.Sprint(held, m.table.Stats(), m.ledger.size, m.ledger.ended.size, len(m.ledger.ended.byName))
}

var NewSeededHash = newSeededHash
