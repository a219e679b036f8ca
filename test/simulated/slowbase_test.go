package simulated

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// TestArchiveOfMovesDuringBase moves slots away from a shard that is still writing its part of the only base.
// The new owner extends the items with short touches, and their old lifetimes end before the base does.
func TestArchiveOfMovesDuringBase(t *testing.T) {
	testutil.SoakOnly(t)
	searchArchive(t, 1, func(a *archiving) {
		a.voters = 1
		a.restores = 10
		a.baseEvery = time.Hour
		a.maxSkew = time.Millisecond
		a.load.sharded = true
		a.journal.paused.Store(true)
		a.addShard(0)
		a.awaitHealth()
		a.enableShards()
		a.touchMovedItemsDuringBase()
		a.journal.paused.Store(false)
		a.write(200 * time.Millisecond)
	})
}

func (a *archiving) touchMovedItemsDuringBase() {
	const lifetime, sweep = time.Minute, 15 * time.Second
	source := a.machines[0]
	expiry := time.Now().Add(lifetime)
	keys := a.storeSessions(source, expiry)

	stalled, resume := source.stallBackups()
	defer resume()
	h := &archiverHost{Host: a.cluster.Net.NewHost(), name: "archiver0"}
	a.archivers = append(a.archivers, h)
	a.start(h)
	<-stalled

	a.addShard(1)
	var moved []string
	a.await("no slot moves", func() error {
		catalog := a.catalog()
		for _, key := range keys {
			if catalog.Owner([]byte(key)) == 1 {
				moved = append(moved, key)
			}
		}
		if len(moved) == 0 {
			return errors.New("shard 0 has all sessions")
		}
		return nil
	})
	u := newTextUser(a.load, a.machines[1])
	defer u.close()
	for _, key := range moved[:min(len(moved), 50)] {
		_, err := u.ask("touch "+key+" 86400\r\n", "TOUCHED")
		must(a.t, err)
	}
	time.Sleep(time.Until(expiry) + sweep)
	resume()
	a.awaitHealth()
	a.awaitArchive()
	a.began = a.now()
}

// storeSessions stores several times as much as the buffer of a snapshot holds, and returns the keys.
func (a *archiving) storeSessions(m *machine, expiry time.Time) (keys []string) {
	u := newTextUser(a.load, m)
	defer u.close()
	value := strings.Repeat("s", 8000)
	for i := range 600 {
		key := fmt.Sprint("session", i)
		_, err := u.ask(fmt.Sprintf("set %s 0 %d %d\r\n%s\r\n", key, expiry.Unix(), len(value), value), "STORED")
		must(a.t, err)
		keys = append(keys, key)
	}
	return keys
}

// stallBackups blocks the writes to m's part of a backup after its header, and closes stalled at the first one.
func (m *machine) stallBackups() (stalled <-chan struct{}, resume func()) {
	blocked, resumed := make(chan struct{}), make(chan struct{})
	block := sync.OnceFunc(func() { close(blocked) })
	var writes atomic.Int64
	m.SetDiskFault(func(op, name string) error {
		if op == "write" && strings.Contains(name, "backup-") && writes.Add(1) > 1 {
			block()
			<-resumed
		}
		return nil
	})
	return blocked, sync.OnceFunc(func() { close(resumed) })
}
