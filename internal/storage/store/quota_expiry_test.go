package store

import (
	"fmt"
	"testing"

	"weensydb/internal/storage/lock"
	"weensydb/internal/testutil"
)

const quotaExpiry = evictingNow + 100

// expiringTenant returns a Table in which items that expire at quotaExpiry fill the quota of a:, which has just
// refused one. Each chunk also has items of b:, which expire at the given time.
func expiringTenant(t *testing.T, othersExpiry int64) *evictingTable {
	e := &evictingTable{Table: newQuotaTable(t, 2*evictingMemory, new(Counter), sizes{"a:": 100_000}), t: t}
	for i := range testutil.Pick(10_000, 50_000) {
		e.set(fmt.Sprint("b:", i), 1, othersExpiry)
	}
	e.set("a:live", 100, farExpiry)
	for i := 0; e.set(fmt.Sprint("a:", i), 1000, quotaExpiry) == OK; i++ {
	}
	return e
}

func TestExpiredItemsDoNotFillAQuota(t *testing.T) {
	testutil.Heavy(t)
	const size = 50_000
	for _, othersExpiry := range []int64{quotaExpiry, farExpiry} {
		for name, request := range map[string]Request{
			"set":         storing("a:new", size, Never),
			"transaction": together("", storing("a:new", size, farExpiry), storing("b:new", 1, Never)),
			"prepare":     together("tx", storing("a:new", size, farExpiry)),
			"send":        coordinating(lock.Request{Op: lock.Send, Names: []string{"a:box"}, Body: evictingValue[:size]}),
		} {
			e := expiringTenant(t, othersExpiry)
			e.Execute(&request, quotaExpiry-1, &e.res)
			if e.res.Status != NoMemory {
				t.Fatalf("%s: before the items expire, the status is %d", name, e.res.Status)
			}
			refused := e.usageOf("a:").Refused
			e.Execute(&request, quotaExpiry, &e.res)
			if usage := e.usageOf("a:"); e.res.Status != OK || usage.Refused != refused || usage.Used() > usage.Size {
				t.Errorf("%s: the status is %d, and the usage %+v", name, e.res.Status, usage)
			}
		}
	}
}

// The quota is full of live items, while those of another prefix have expired.
func TestRefusalsByAQuotaDoBoundedWork(t *testing.T) {
	testutil.SoakOnly(t) // see TestExpiredItemsDoNotFillAQuota
	const others = 400_000
	e := &evictingTable{Table: newQuotaTable(t, 4*evictingMemory, new(Counter), sizes{"a:": 100_000}), t: t}
	for i := 0; e.set(fmt.Sprint("a:", i), 1, farExpiry) == OK; i++ {
	}
	for i := range others {
		e.set(fmt.Sprint("b:", i), 1, quotaExpiry)
	}
	reclaimedBy := func(now int64) uint64 {
		before := e.Stats().Reclaimed
		request := storing("a:new", 900, Never)
		e.Execute(&request, now, &e.res)
		if e.res.Status != NoMemory {
			t.Fatalf("the status is %d", e.res.Status)
		}
		return e.Stats().Reclaimed - before
	}
	if n := reclaimedBy(quotaExpiry); n == 0 || n > others*3/4 {
		t.Errorf("the first refusal has read %d items", n)
	}
	if n := reclaimedBy(quotaExpiry + 1); n != 0 {
		t.Errorf("a refusal during the pause has read %d items", n)
	}
	if n := reclaimedBy(quotaExpiry + reclaimPause); n == 0 {
		t.Error("the search does not continue after the pause")
	}
}

// More items of another prefix have expired than a search may read.
func TestQuotaFindsItsFewExpiredItems(t *testing.T) {
	testutil.SoakOnly(t) // see TestExpiredItemsDoNotFillAQuota
	e := &evictingTable{Table: newQuotaTable(t, 4*evictingMemory, new(Counter), sizes{"a:": 10_000}), t: t}
	for i := range 400_000 {
		e.set(fmt.Sprint("b:", i), 1, quotaExpiry)
	}
	for i := range 9 {
		e.set(fmt.Sprint("a:", i), 1000, quotaExpiry)
	}
	request := storing("a:new", 9900, Never)
	e.Execute(&request, quotaExpiry, &e.res)
	if reclaimed := e.Stats().Reclaimed; e.res.Status != OK || reclaimed > 50_000 {
		t.Errorf("the status is %d, after %d items were reclaimed", e.res.Status, reclaimed)
	}
}

func TestQuotaDoesNotSearchForAWriteThatCannotFit(t *testing.T) {
	e := expiringTenant(t, quotaExpiry)
	request := together("", storing("a:1st", 60_000, Never), storing("a:2nd", 60_000, Never))
	e.Execute(&request, quotaExpiry, &e.res)
	if reclaimed := e.Stats().Reclaimed; e.res.Status != NoMemory || reclaimed > 0 {
		t.Errorf("the status is %d, after %d items were reclaimed", e.res.Status, reclaimed)
	}
}
