package client

import (
	"time"

	"weensydb/internal/clients/lowlevel"
)

// An Item is a copy of a stored item, which the caller may modify.
type Item struct {
	Key   string
	Value []byte
	Flags uint32 // stored with the value; the database does not interpret them

	// Expiry is when the item expires, or the zero Time if it never does. An embedded database
	// reports it to the millisecond, and a Client to the second.
	Expiry time.Time

	// CAS is the token that CompareAndSwap compares. It changes whenever the value does.
	CAS uint64

	// ID is a unique number that the item keeps from its insertion until it is deleted or expires.
	// A Client always reports 0.
	ID uint64

	reported reading // by a Client, if the item expires
}

// A reading is the expiry that a Client has reported for one version of an item. It is an estimate by the client's
// clock, so storing it again would move the expiry.
type reading struct {
	cas    uint64
	expiry int64 // in Unix seconds
}

func (it *Item) reading() reading { return reading{it.CAS, it.Expiry.Unix()} }

// keepsExpiry reports whether the item still has the expiry with which it was read.
func (it *Item) keepsExpiry() bool { return it.reported == it.reading() && it.Expiry.Nanosecond() == 0 }

// An Option sets a property of an item when it is stored. By default an item has flags 0 and never
// expires, even if it replaces one that differs.
type Option func(*lowlevel.Properties)

// Flags sets the item's flags, which the database stores but does not interpret.
func Flags(flags uint32) Option {
	return func(p *lowlevel.Properties) { p.Flags = flags }
}

// TTL makes the item expire after d. If d is 0 the item never expires, and if d is negative it
// expires immediately. An embedded database rounds up to a millisecond, and a Client to a second.
func TTL(d time.Duration) Option {
	return func(p *lowlevel.Properties) { p.TTL, p.Expiry = d, time.Time{} }
}

// ExpireAt makes the item expire at t, rounded as for [TTL]. With the zero Time, the item never
// expires.
func ExpireAt(t time.Time) Option {
	return func(p *lowlevel.Properties) { p.TTL, p.Expiry = 0, t }
}

// KeepTTL keeps the expiry of the item that is replaced, also in a transaction. [TTL] and [ExpireAt] then
// apply only if the key is missing. memcached rejects it.
func KeepTTL() Option {
	return func(p *lowlevel.Properties) { p.KeepTTL = true }
}
