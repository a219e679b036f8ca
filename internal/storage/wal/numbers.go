package wal

import (
	"errors"
	"fmt"
)

const (
	// maxNumber is the highest position or ID. The store keeps both in 48 bits.
	maxNumber = 1<<48 - 1

	// maxRestorable is the highest number in a backup that can be restored. It
	// leaves the restored log half a gap of numbers to use.
	maxRestorable = maxNumber - restoreGap - restoreGap/2
)

// ErrExhausted reports a backup whose positions or IDs are too high for a restore.
var ErrExhausted = errors.New("stable: too few positions or IDs are left for another restore")

// CheckRestorable returns an error that wraps ErrExhausted if RestoreTo would refuse
// the snapshot because of its positions or IDs. It also refuses a member's snapshot.
func (s *SnapshotInfo) CheckRestorable() error {
	if s.Member {
		return errMemberSnapshot
	}
	if used := max(s.Positions, s.IDs); used > maxRestorable {
		return fmt.Errorf("%w (%d of 2^48 are used, and each restore skips 2^40)", ErrExhausted, used)
	}
	return nil
}

// exhausted reports whether sum would need a number above maxNumber. The caller holds l.mu.
func (l *Log) exhausted(sum reservations) bool {
	return max(l.next+sum.records, l.nextID+sum.ids)-1 > maxNumber
}

// warnOfExhaustion logs once that c claims too many numbers for a restore.
func (l *Log) warnOfExhaustion(c *control) {
	if used := max(c.positions, c.ids); used > maxRestorable && !l.fewNumbers {
		l.fewNumbers = true
		l.options.Logger.Warn("positions are running out: new backups cannot be restored, and at the limit writes are refused as on a full disk; export the data and import it into a new database with --messages",
			"used", used, "limit", uint64(maxNumber))
	}
}
