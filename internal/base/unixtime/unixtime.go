// Package unixtime has the limits of expiry times in the text protocols.
package unixtime

import "fmt"

// The limits, in seconds.
const (
	MaxRelative = 30 * 24 * 60 * 60 // a number up to this counts from when the request arrives
	Max32       = 1<<31 - 1         // 2038-01-19, for memcached and releases before 0.7.0
	Max         = 253402300799      // the end of the year 9999, and of RFC 3339
)

// MaxOf returns the latest time that a server accepts, given its reply to the version command.
func MaxOf(version string) int64 {
	var memcached, major, minor int
	_, err := fmt.Sscanf(version, "%d.%d.%d-weensydb-%d.%d", &memcached, &memcached, &memcached, &major, &minor)
	if err != nil || major == 0 && minor < 7 {
		return Max32
	}
	return Max
}
