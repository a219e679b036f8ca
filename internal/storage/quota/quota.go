// Package quota defines the memory quotas of key prefixes, which package store counts and enforces.
package quota

const (
	// Max is the maximum number of quotas.
	Max = 256

	// Others is the Prefix of the quota for all names that have no other.
	Others = "*"
)

// A Quota is a size, in bytes, for the keys, locks and mailboxes whose names begin with Prefix. In a list
// of quotas, no prefix is empty or begins with another, except that one may begin with Others.
type Quota struct {
	Prefix string
	Size   int64
}

// Usage is the state of a quota on one node. Sizes are in bytes.
type Usage struct {
	Quota

	// Counted is false while the existing data of a new prefix is being counted. Until then, the
	// sizes are too low, so the quota may be exceeded.
	Counted bool

	Permanent int64 // items without a TTL
	Expiring  int64 // items with a TTL
	Locks     int64 // locks and messages

	Unevictable int64 // the part of Used that may not exceed Size
	Protection  int64 // the usage up to which items are protected from eviction; 0 without eviction

	Refused   uint64 // requests that this node has refused because of Size
	Evictions uint64 // items that this node has chosen to evict
}

// Used returns the size of all data under the quota.
func (u Usage) Used() int64 { return u.Permanent + u.Expiring + u.Locks }
