package lowlevel

import (
	"time"

	"weensydb/internal/base/unixtime"
	"weensydb/internal/wire"
)

// Properties is the result of the options of a write.
type Properties struct {
	Flags   uint32
	TTL     time.Duration // counted from the write; if negative, the item expires immediately
	Expiry  time.Time     // used if TTL is 0; the zero Time means no expiry
	KeepTTL bool          // TTL and Expiry apply only if the key is missing
}

const (
	noExpiry = 0
	expired  = -1
)

// Exptime is when an item with these properties expires, in the protocol's words:
// never early, unless it is later than they can say.
func (p *Properties) Exptime(now time.Time) int64 {
	switch {
	case p.TTL < 0:
		return expired
	case p.TTL > unixtime.MaxRelative*time.Second:
		return absolute(now.Add(p.TTL))
	case p.TTL > 0:
		return int64((p.TTL + time.Second - 1) / time.Second)
	case p.Expiry.IsZero():
		return noExpiry
	}
	return absolute(p.Expiry)
}

// Store returns how with the properties added.
func (p *Properties) Store(how wire.Store, now time.Time) wire.Store {
	how.Flags, how.Exptime, how.KeepTTL = p.Flags, p.Exptime(now), p.KeepTTL
	return how
}

func absolute(t time.Time) int64 {
	seconds := t.Unix()
	if t.Nanosecond() > 0 {
		seconds++
	}
	if seconds <= unixtime.MaxRelative {
		return expired // long ago; the server would take it for a relative time
	}
	return min(seconds, unixtime.Max)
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
