package client

import (
	"math"
	"time"

	"weensydb/wire"
)

// The protocol's times are whole seconds: up to 30 days they count from when the
// request arrives, above that they are Unix time, in 32 bits.
const (
	maxRelative = 30 * 24 * 60 * 60
	maxAbsolute = math.MaxInt32 // 2038-01-19

	noExpiry = 0
	expired  = -1
)

// exptime is when an item with these properties expires, in the protocol's words:
// never early, unless it is later than they can say.
func (p *Properties) exptime(now time.Time) int64 {
	switch {
	case p.TTL < 0:
		return expired
	case p.TTL > maxRelative*time.Second:
		return absolute(now.Add(p.TTL))
	case p.TTL > 0:
		return int64((p.TTL + time.Second - 1) / time.Second)
	case p.Expiry.IsZero():
		return noExpiry
	}
	return absolute(p.Expiry)
}

// store returns how with the properties added.
func (p *Properties) store(how wire.Store, now time.Time) wire.Store {
	how.Flags, how.Exptime, how.KeepTTL = p.Flags, p.exptime(now), p.KeepTTL
	return how
}

// exptimeIn is the exptime of what expires after ttl.
func exptimeIn(ttl time.Duration) int64 {
	p := Properties{TTL: ttl}
	return p.exptime(time.Now())
}

func absolute(t time.Time) int64 {
	seconds := t.Unix()
	if t.Nanosecond() > 0 {
		seconds++
	}
	if seconds <= maxRelative {
		return expired // long ago; the server would take it for a relative time
	}
	return min(seconds, maxAbsolute)
}

// expiry is when an item ends that has ttl seconds left, rounded up. The second
// that lies in this last one is taken: so what ends at a whole second, as all that
// was stored with its Expiry does, is told exactly, however often it is stored again.
func expiry(ttl int64, now time.Time) time.Time {
	if ttl < 0 {
		return time.Time{}
	}
	const ages = 1 << 40 // lest a false server's number overflow
	return time.Unix(now.Unix()+min(ttl, ages), 0)
}
