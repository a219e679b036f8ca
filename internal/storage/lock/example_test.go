package lock_test

import (
	"fmt"

	"weensydb/internal/storage/lock"
)

// An owner whose log only counts: Ann has a lock, Bob waits for it.
func Example() {
	table, position, now := lock.New(lock.Options{}), uint64(0), int64(1000)
	commit := func(who string, d lock.Decision) {
		if d.Effect.Kind != 0 {
			position++ // of the record that the log keeps
		}
		table.Apply(&d, position, now)
		fmt.Println(who, d.Status == lock.OK, d.Number)
	}

	ann := &lock.Request{Op: lock.Lock, Names: []string{"printer"}, TTL: 5000}
	commit("Ann locks", table.Decide(ann, now))

	bob := &lock.Request{Op: lock.Lock, Names: []string{"printer"}, TTL: 5000, Wait: 60_000}
	if table.Decide(bob, now).Status == lock.Busy {
		table.Wait(bob, "Bob locks", now)
	}

	now += 100
	commit("Ann unlocks", table.Decide(&lock.Request{Op: lock.Unlock, Names: ann.Names, Number: 1}, now))
	for d, ok := table.Next(now); ok; d, ok = table.Next(now) {
		commit(d.Waiter.Handle.(string), d)
	}
	// Output:
	// Ann locks true 1
	// Ann unlocks true 1
	// Bob locks true 3
}
