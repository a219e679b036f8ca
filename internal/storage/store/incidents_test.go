package store

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"weensydb/internal/storage/lock"
)

func TestIncidentsHaveTheNames(t *testing.T) {
	e := newEvictingTable(t, EvictNone)
	e.commit(slices.Repeat([]Request{sending("full", 1, 0)}, 1000)...)
	e.do(new(sending("full", 1, 0)))
	e.commit(sending("large", 1<<20, 0), sending("large", 1, 0))
	e.commit(sending("failing", 1, 0))
	for range failingAttempt {
		e.deliver("failing", lock.Lease)
	}
	e.do(new(together("name", storing("held", 1, Never))))

	got, stats := e.Incidents(), e.Stats()
	if !maps.Equal(got.Full, map[string]uint64{"full": 1, "large": 2}) {
		t.Errorf("the full mailboxes are %v", got.Full)
	}
	if !maps.Equal(got.Failing, map[string]int64{"failing": stats.FailingSince}) {
		t.Errorf("the failing mailboxes are %v", got.Failing)
	}
	if len(got.Prepared) != 1 || !slices.Equal(got.Prepared[0].Keys, []string{"held"}) {
		t.Errorf("the prepared transactions are %+v", got.Prepared)
	}
}

func TestIncidentsKeepTheLatestFullMailboxes(t *testing.T) {
	e := newEvictingTable(t, EvictNone)
	const refusals = 3 * maxFull
	for i := 1; i <= refusals; i++ {
		e.commit(sending(fmt.Sprint(i), 1<<20, 0), sending(fmt.Sprint(i), 1, 0))
	}
	full := e.Incidents().Full
	if len(full) > maxFull+1 || full[""] == 0 {
		t.Fatalf("the full mailboxes are %v", full)
	}
	for i := full[""] + 1; i <= refusals; i++ {
		if full[fmt.Sprint(i)] != i {
			t.Errorf("refusal %d is missing from %v", i, full)
		}
	}
}
