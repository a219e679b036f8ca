package transaction_test

import (
	"context"
	"sync/atomic"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
)

// TestCrash lets a machine crash at every operation of the disk, and at every call of a
// resource, while a transfer goes on; and looks at what the next one makes of it.
func TestCrash(t *testing.T) {
	testutil.Heavy(t)
	for _, where := range []string{"disk", "resource"} {
		places, committed, halves := crashEverywhere(t, where, false)
		t.Logf("%s: %d places to crash, after %d of them the transfer happens", where, places, committed)
		if halves > 0 {
			t.Errorf("%s: %d times half of the transfer has happened", where, halves)
		}
		if places < 5 || committed == 0 || where == "resource" && committed == places {
			t.Errorf("%s: %d places, %d committed: it always ends in the same way", where, places, committed)
		}
	}
}

// TestCrashCatches has a log that forgets the decision in the crash.
func TestCrashCatches(t *testing.T) {
	if _, _, halves := crashEverywhere(t, "resource", true); halves == 0 {
		t.Error("a decision that is lost does no harm")
	}
}

// firstSegment is the file with the decision.
const firstSegment = "0000000000000001.log"

// crashEverywhere returns how many places to crash there are, after how many the transfer
// happens, and after how many half of it.
func crashEverywhere(t *testing.T, where string, forgets bool) (places, committed, halves int) {
	// The log may still be creating its spare segment, so the number of disk operations varies, and
	// one run that ends before its step does not end the search.
	const misses = 20
	for step := 0; step < places+misses; step++ {
		crashed, x, y := crashAt(t, where, step, forgets)
		if !crashed {
			continue
		}
		switch places++; {
		case x+y != 1:
			halves++
		case y == 1:
			committed++
		}
	}
	return places, committed, halves
}

// crashAt reports whether there was such a place, and the balances afterwards, of 1 and 0.
func crashAt(t *testing.T, where string, step int, forgets bool) (crashed bool, x, y int) {
	a, b, disk := newAccount(1), newAccount(0), sim.NewDisk(testutil.DefaultSeed()+uint64(step))
	var dead atomic.Bool
	var calls atomic.Int64
	var next *sim.Disk
	ctx, crash := context.WithCancel(t.Context())
	defer crash()
	fail := func(call string, done bool) error {
		if call != "prepared" && where == "resource" && calls.Add(1) > int64(step) && !dead.Swap(true) {
			next = disk.Crash()
			crash()
		}
		if dead.Load() {
			return errAway
		}
		return nil
	}
	a.failWith(fail)
	b.failWith(fail)
	m := open(t, disk, a, b)
	before := disk.Content(firstSegment)
	if where == "disk" {
		disk.CrashAfter(step)
	}
	_ = transfer(ctx, m, a, b, 1) // nobody is there who could hear of it
	_ = m.Close()                 // likewise, if the machine is no more
	if !disk.Crashed() {
		return false, 0, 0
	}
	if next == nil {
		next = disk.Crash()
	}
	if forgets {
		next.SetContent(firstSegment, before)
	}
	a.failWith(nil)
	b.failWith(nil)
	m = open(t, next, a, b)
	defer m.Close()
	x, y = ended(t, a, b)
	return true, x, y
}
