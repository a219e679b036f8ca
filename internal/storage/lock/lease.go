package lock

// An epoch numbers the snapshots of a Table. It may wrap around, because each complete snapshot marks every
// grant and message, and only the loss of leadership leaves one incomplete.
type epoch uint16

// A leaseWord holds the duration of the lease of a grant or a message, and the epoch of the latest
// snapshot that has saved that object or that began before it existed. The two share a word, because
// the objects must not grow; see memory.go.
type leaseWord uint64

const epochBits = 16

// newLease takes ttl in ms, at most MaxTTL.
func newLease(ttl int64, saved epoch) leaseWord { return leaseWord(ttl)<<epochBits | leaseWord(saved) }

func (l leaseWord) ttl() int64   { return int64(l >> epochBits) }
func (l leaseWord) saved() epoch { return epoch(l) }

func (l *leaseWord) setTTL(ttl int64)     { *l = newLease(ttl, l.saved()) }
func (l *leaseWord) setSaved(saved epoch) { *l = newLease(l.ttl(), saved) }

// remaining returns how many ms are left of the lease l, whose timer is t.
func (t *timer) remaining(l leaseWord, now int64) int64 {
	if t.pins > 0 {
		return l.ttl()
	}
	return max(0, t.due-1-now)
}
