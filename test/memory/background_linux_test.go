//go:build integration

package memory

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// TestBackgroundWork uses small objects, which have the most overhead, and enough of them that a
// second copy exceeds the fixed allowance.
func TestBackgroundWork(t *testing.T) {
	skipUnderRace(t)
	t.Parallel()
	b := &testbed{t: t, shards: 1, tags: strings.NewReplacer()}
	leader := b.found("leader")
	b.fillWithLocks()
	bound := b.bound(leader, 0)
	for _, work := range []struct {
		name string
		run  func()
	}{
		{"a snapshot beside changes", b.snapshotBesideChanges},
		{"a backup", func() { leader.must(leader.backUp()) }},
		{"a new follower", b.addFollower},
		{"purges", b.purgeConcurrently},
	} {
		b.load = work.name
		leader.resetPeak(bound)
		work.run()
		peak := leader.peak()
		t.Logf("%s: %d of %d MiB", work.name, peak>>20, bound>>20)
		if peak > bound {
			t.Fatalf("%s takes the leader beyond its bound", work.name)
		}
	}
}

// fillWithLocks adds locks, stored results and a prepared transaction, and then messages until one is refused.
func (b *testbed) fillWithLocks() {
	b.load = "the setup"
	b.control(each(10_000, "lock lock%d 100000000\r\n") + each(10_000, "send results 1 id%d\r\nm\r\n") + holdKey)
	batch := strings.Repeat(lines("send jobs1 1", "m", "send jobs2 1", "m"), 5_000) // One mailbox cannot fill the memory.
	for {
		replies, err := b.nodes[0].ask(batch)
		b.nodes[0].must(err)
		last := replies[len(replies)-1]
		if strings.HasPrefix(last, "SERVER_ERROR out of memory") {
			return
		}
		if !strings.HasPrefix(last, "SENT") {
			b.nodes[0].must(errors.New(last))
		}
	}
}

// inParallel runs each script on a connection of its own. Its last reply must begin with want.
func (b *testbed) inParallel(want string, scripts ...string) (wait func()) {
	var running sync.WaitGroup
	for _, script := range scripts {
		running.Go(func() {
			replies, err := b.nodes[0].ask(script)
			if err != nil || len(replies) == 0 || !strings.HasPrefix(replies[len(replies)-1], want) {
				b.t.Errorf("%.40q: got %q (%v)", script, replies[max(0, len(replies)-1):], err)
			}
		})
	}
	return running.Wait
}

func (b *testbed) snapshotBesideChanges() {
	defer b.inParallel("SNAPSHOT", lines("snapshot"))()
	b.control(strings.Repeat(lines("recv results", "take results 1"), 4000))
}

// addFollower makes the leader send a snapshot. The follower has the bound for recovery.
func (b *testbed) addFollower() {
	follower := b.join("follower")
	bound := b.bound(follower, 0) + *memoryMiB<<20/8 + 64<<20
	peak := follower.peak()
	b.t.Logf("the follower: %d of %d MiB", peak>>20, bound>>20)
	if peak > bound {
		b.t.Error("the follower exceeds its bound")
	}
}

func (b *testbed) purgeConcurrently() {
	scripts := []string{lines("purge locks prefix lock")}
	for range 4 {
		scripts = append(scripts, lines("purge mailboxes prefix results"))
	}
	b.inParallel("PURGED", scripts...)()
}

// backUp reads a whole backup.
func (n *node) backUp() error {
	conn := testutil.Dial(n.t, n.memcache)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(patience))
	if _, err := io.WriteString(conn, lines("backup")); err != nil {
		return err
	}
	reply := bufio.NewReader(conn)
	var position, size int64
	if _, err := fmt.Fscanf(reply, "BACKUP %d %d\r\n", &position, &size); err != nil {
		return err
	}
	_, err := io.CopyN(io.Discard, reply, size)
	return err
}
