// Package unixtime has the limits of expiry times in the text protocols.
package unixtime

// The limits, in seconds.
const (
	MaxRelative = 30 * 24 * 60 * 60 // a number up to this counts from when the request arrives
	Max32       = 1<<31 - 1         // 2038-01-19, for memcached
	Max         = 253402300799      // the end of the year 9999, and of RFC 3339
)
