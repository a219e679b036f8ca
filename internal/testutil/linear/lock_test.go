package linear

import (
	"slices"
	"testing"
	"time"
)

func TestLockModel(t *testing.T) {
	// Event i lasts from time 10*i to 10*i+1, unless it has a Return.
	const a, b, long = FirstLock, SecondLock, time.Hour
	type history = []LockEvent
	lock := func(names int, fence uint64, until time.Duration) LockEvent {
		return LockEvent{Verb: Acquire, Names: names, Fence: fence, Until: until}
	}
	refused := func(e LockEvent) LockEvent {
		e.Refused = true
		return e
	}
	unknown := func(e LockEvent) LockEvent {
		e.Unknown = true
		return e
	}
	repeated := func(e LockEvent) LockEvent {
		e.Repeated = true
		return e
	}
	slow := func(e LockEvent) LockEvent {
		e.Return = long
		return e
	}
	var (
		first    = lock(a, 5, long)
		short    = lock(a, 5, 0)
		second   = lock(a, 9, long)
		busy     = refused(lock(a, 0, 0))
		renew    = LockEvent{Verb: Renew, Names: a, Fence: 5, Until: long}
		release  = LockEvent{Verb: Release, Names: a, Fence: 5}
		write    = LockEvent{Verb: WriteItem, Names: a, Fence: 5, Value: 7}
		unfenced = LockEvent{Verb: WriteItem, Value: 7}
		readNew  = LockEvent{Verb: ReadItem, Value: 7}
		readOld  = LockEvent{Verb: ReadItem}
	)
	legal := map[string]history{
		"two holders in turn":                  {first, write, busy, release, refused(write), second, readNew},
		"a release frees all names":            {lock(a|b, 5, long), release, lock(b, 9, long)},
		"two locks with a holder each":         {first, lock(b, 9, long), write},
		"an expired lease":                     {short, second, refused(write)},
		"a lease that ends in time":            {lock(a, 5, 15), busy, second},
		"a write without a fence":              {first, unfenced, readNew},
		"an unknown write that took effect":    {short, unknown(write), readNew},
		"an unknown write that did not":        {short, unknown(write), readOld},
		"an unknown release that took effect":  {first, unknown(release), second},
		"an unknown release that did not":      {first, unknown(release), write},
		"a release whose first reply was lost": {first, repeated(refused(release)), second},
	}
	illegal := map[string]history{
		"two holders":                         {first, second},
		"two holders of one of two names":     {lock(b, 5, long), lock(a|b, 9, long)},
		"a token out of order":                {lock(a, 9, 0), first},
		"a token issued twice":                {first, release, first},
		"a lease that ends early":             {lock(a, 5, 15), second},
		"a renewed lease that ends early":     {short, renew, second},
		"an early end during a slow grant":    {lock(a, 5, 100), slow(second), refused(write)},
		"a lost grant at a write":             {first, refused(write)},
		"a lost grant at a renewal":           {first, repeated(refused(renew))},
		"a lost grant at its release":         {first, refused(release)},
		"a write after the release":           {first, release, write},
		"a write with an old token":           {short, second, write},
		"an unknown write with an old token":  {short, second, unknown(write), readNew},
		"a refused write that took effect":    {short, refused(write), readNew},
		"a refused write without a fence":     {refused(unfenced)},
		"a lost write":                        {first, write, readOld},
		"a renewal after the lease has ended": {short, refused(write), renew},
	}
	check := func(events history) error {
		events = slices.Clone(events)
		for i := range events {
			e := &events[i]
			e.Call = time.Duration(10 * i)
			e.Return = max(e.Return, e.Call+1)
		}
		return CheckLocks(events)
	}
	for name, events := range legal {
		if err := check(events); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, events := range illegal {
		if check(events) == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}
