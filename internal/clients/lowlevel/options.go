package lowlevel

import "time"

// Properties is the result of the options of a write.
type Properties struct {
	Flags   uint32
	TTL     time.Duration // counted from the write; if negative, the item expires immediately
	Expiry  time.Time     // used if TTL is 0; the zero Time means no expiry
	KeepTTL bool          // TTL and Expiry apply only if the key is missing
}

// WatchSettings is the result of the options of a watch.
type WatchSettings struct {
	Exact  bool // the prefix is one key
	Resume bool // After is set
	After  uint64

	Identity string // the required identity of the database; empty for any
}

// Apply applies options in order and returns the result.
func Apply[Option ~func(*Result), Result any](options []Option) (none Result) {
	if len(options) == 0 {
		return none // and nothing is allocated
	}
	var result Result
	for _, option := range options {
		option(&result)
	}
	return result
}
