package store

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"weensydb/internal/storage/lock"
)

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
	m.table.Replay(&lock.Effect{}, 0) // Memory then leaves out the padding, which depends on the history.
	return fmt.Sprint(held, m.table.Memory(), m.table.Stats(), m.ledger.size, m.ledger.ended.size, len(m.ledger.ended.byName))
}

// DescribeRetries returns what the retries of a workload's sends and transactions would find.
func DescribeRetries(t *Table) (text string) {
	send := lock.Request{Op: lock.Send, Names: []string{"box"}}
	var numbers []uint64
	for id := range 1000 {
		send.ID = strconv.Itoa(id)
		if d := t.locks.table.Decide(&send, 0); d.Number != 0 {
			numbers = append(numbers, d.Number)
		}
	}
	for id := range byte(20) {
		text += fmt.Sprintf("%x ", crc32.ChecksumIEEE(t.locks.table.ReadReceipt(nil, lock.ReceiptID{id})))
	}
	return text + fmt.Sprint(numbers)
}

var NewSeededHash = newSeededHash

// DescribeNotes lists the notes of all sessions.
func DescribeNotes(t *Table) string {
	var lines []string
	t.sessions.each(func(b *sessionBucket) {
		for key, s := range b.sessions {
			for _, n := range s.notes {
				lines = append(lines, fmt.Sprintln(key, s.batch, n.index, n.slot, n.position, s.results[n.start:n.end]))
			}
		}
	})
	slices.Sort(lines)
	return strings.Join(lines, "")
}
