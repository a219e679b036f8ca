package storage

import (
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/sim"
)

// recoverAt recovers a member whose last entry has a time, and returns where the new cluster starts.
func recoverAt(t *testing.T, clock time.Time, afterToken uint64) (group.Cursor, error) {
	m := newMember(t, sim.NewDisk(1), testIdentity)
	m.extend(1, 0)
	m.settle()
	c := checkpointAt(1, 1)
	c.Cursor.Clock, c.Image.Clock = clock.UnixMilli(), clock.UnixMilli()
	must(t, m.publish(c))
	must(t, m.Close())
	o := testOptions(m.disk)
	o.AfterToken = afterToken
	if _, err := Recover(o, ""); err != nil {
		return group.Cursor{}, err
	}
	_, recovered, _ := contents(t, m.disk)
	return recovered.Cursor, nil
}

func TestRepeatedRecoveries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lost := time.Now()
		var previous group.Cursor
		for range 20 {
			time.Sleep(time.Second)
			next, err := recoverAt(t, lost, 0)
			must(t, err)
			if next.Position < previous.Position+1e6 || next.NextID < previous.NextID+1e6 {
				t.Fatalf("a recovery starts at %+v, a second after one at %+v", next, previous)
			}
			previous = next
		}
		const token = 1 << 46
		if next, err := recoverAt(t, lost, token); err != nil || min(next.Position, next.NextID) < token+1<<40 {
			t.Errorf("after the token %d: %+v, %v", token, next, err)
		}
		if _, err := recoverAt(t, lost, 1<<48); err == nil {
			t.Error("a recovery has started after the last token")
		}
	})
}
