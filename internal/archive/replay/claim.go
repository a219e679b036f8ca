package replay

import "time"

// A claim is the highest position that any known database has used. It does not depend on the target.
type claim struct {
	position uint64
	time     int64 // the newest time of the history that has the position, in Unix ms; 0 if unknown
}

// raise adds the end of a history.
func (c *claim) raise(position uint64, time int64) {
	if position > c.position || position == c.position && time > c.time {
		*c = claim{position, time}
	}
}

// since returns the time from which a restore counts the age of the claim. It is the start of a day, so that it
// stays the same while the original database still adds to the archive. A time in the future would have no age.
func (c claim) since(now int64) int64 {
	const day = int64(24 * time.Hour / time.Millisecond)
	return min(c.time, now) / day * day
}

// newestTime returns the highest time at which a period of the database ends.
func (o *outline) newestTime() (newest int64) {
	for _, p := range o.periods {
		newest = max(newest, p.Last.Began, p.Last.Complete.Time)
	}
	return newest
}
