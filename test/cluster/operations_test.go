//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// calmTimeout is an election timeout that a busy machine does not reach.
func calmTimeout() time.Duration { return 2*time.Second + 5*shortTimeout() }

// useHostName makes the node listen on and advertise a name instead of an IP address.
func useHostName(n *node) {
	n.peer = strings.Replace(n.peer, "127.0.0.1", "localhost", 1)
	n.advertise = n.peer
}

// A steadyLoad is a load of the Go client in which every call must succeed.
type steadyLoad struct {
	load
	db    *client.Client
	added map[string]*atomic.Int64 // by key
}

func startSteadyLoad(b *testbed) *steadyLoad {
	l := &steadyLoad{load: load{bed: b}, db: b.client(), added: map[string]*atomic.Int64{}}
	ctx, db := context.Background(), l.db
	add := func(tx *client.Tx, key string) error {
		item, err := tx.Get(key)
		n, _ := strconv.Atoi(string(item.Value)) // the final sum shows a bad value
		return errors.Join(err, tx.Set(key, fmt.Append(nil, n+1)))
	}
	var names atomic.Int64
	for key, increment := range map[string]func(key string) error{
		"incremented": func(key string) error {
			_, err := db.Increment(ctx, key, 1)
			return err
		},
		"updated": func(key string) error {
			return db.Update(ctx, []string{key}, func(tx *client.Tx) error { return add(tx, key) })
		},
		"prepared": func(key string) error {
			name := fmt.Sprint("tx", names.Add(1))
			if err := db.Prepare(ctx, name, []string{key}, func(tx *client.Tx) error { return add(tx, key) }); err != nil {
				return err
			}
			return db.CommitPrepared(ctx, name)
		},
		"locked": func(key string) error {
			g, err := db.Mutex(key).Lock(ctx)
			if err != nil {
				return err
			}
			item, err := db.Get(ctx, key)
			n, _ := strconv.Atoi(string(item.Value))
			return errors.Join(err, db.Set(ctx, key, fmt.Append(nil, n+1)), g.Unlock(ctx))
		},
		"mailed": func(key string) error {
			if err := db.Mailbox(key).Send(ctx, nil); err != nil {
				return err
			}
			m, err := db.Mailbox(key).TryTake(ctx)
			if err != nil {
				return err
			}
			return db.Update(ctx, []string{key}, func(tx *client.Tx) error {
				tx.Ack(m)
				return add(tx, key)
			})
		},
	} {
		check(b.t, db.Set(ctx, key, []byte("0")))
		added := new(atomic.Int64)
		l.added[key] = added
		for range 2 {
			l.repeat(30*time.Millisecond, func(*rand.Rand) (bool, error) {
				added.Add(1)
				return true, increment(key)
			})
		}
	}
	return l
}

// finish stops the load and checks the sums.
func (l *steadyLoad) finish() {
	l.bed.t.Helper()
	l.advance()
	l.stop()
	for key, added := range l.added {
		item, err := l.db.Get(context.Background(), key)
		if err != nil || string(item.Value) != fmt.Sprint(added.Load()) {
			l.bed.t.Errorf("%s is %q (%v) after %d increments", key, item.Value, err, added.Load())
		}
	}
}

func TestRollingRestartFailsNoCall(t *testing.T) {
	t.Parallel()
	b := startTestbed(t, calmTimeout(), useHostName)
	l := startSteadyLoad(b)
	defer l.stop()
	restart := func(n *node) {
		l.advance()
		b.logf("restarting %s", n.name)
		n.stop()
		n.start()
		b.await(n.name+" is ready", n.ready)
	}
	for range 1 + *faultsFlag/100 {
		leader := b.settle()
		for _, n := range b.others(leader) {
			restart(n)
		}
		restart(leader)
		restart(b.leaderAmong(b.nodes)) // its successor
	}
	l.finish()
}

func TestMistakesLeaveTheLoadUndisturbed(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	b := startTestbed(t, calmTimeout(), useHostName)
	l := startSteadyLoad(b)
	defer l.stop()
	leader := b.settle()
	follower, term := b.others(leader)[0], b.statusOf(leader).Term
	join, larger := []string{"--join", follower.advertise}, []string{"--max-item-size", "2MiB"}

	foreign := newNode(t, "a node with another key", leader.key+".other")
	foreign.found()
	newNode(t, "a new node with another key", foreign.key).refuses(join, "wrong cluster key")
	newNode(t, "a new node with another limit", leader.key).refuses(append(larger, join...), "--max-item-size")

	// Somebody has run "cluster init" on a second machine.
	second := newNode(t, "a node of another cluster", leader.key)
	second.advertise = follower.advertise
	second.found()
	second.refuses(nil, "a node of cluster", "answers at "+follower.advertise)

	follower.stop()
	copied := newNode(t, "a copy", leader.key)
	check(t, os.CopyFS(copied.dir, os.DirFS(follower.dir)))
	follower.refuses(larger, "--max-item-size", "1MiB")

	// While the follower is down, others run at its address.
	second.peer = follower.peer
	second.start()
	b.await("the status names the other cluster", func() bool {
		return b.refresh(leader) && strings.Contains(b.statusOf(follower).Error, "belongs to cluster")
	})
	second.stop()
	follower.start("--cluster-key", foreign.key)
	b.await("the follower and the status name the key", func() bool {
		return strings.Contains(follower.output()[follower.logged:], "same cluster key") &&
			b.refresh(leader) && strings.Contains(b.statusOf(follower).Error, "wrong cluster key")
	})
	l.advance()
	follower.stop()
	follower.start()
	b.settle()

	copied.refuses(nil, "it was copied or moved")
	copied.advertise = follower.advertise
	copied.refuses(nil, "is already running at "+follower.advertise, "a copy of its data directory")

	l.finish()
	if now := b.settle(); now != leader || b.statusOf(now).Term != term {
		t.Errorf("%s led in term %d, and now the status is %+v", leader.name, term, b.status)
	}
}

// TestLockCommandSurvivesFailover waits for a renewal on the new leader. The child then makes a
// fenced write.
func TestLockCommandSurvivesFailover(t *testing.T) {
	t.Parallel()
	ttl := 30 * shortTimeout()
	b := startTestbed(t, shortTimeout(), useHostName)
	server := "--server=" + b.addresses()
	script := `echo "fence $WEENSYDB_FENCE" >&2; read line
		for attempt in 1 2 3; do printf 'fence job\nset result %s\n' "$line" | "$0" txn "$1" >&2 && exit; done; exit 1`
	self, err := os.Executable()
	check(t, err)
	cmd := exec.Command(self, "lock", "job", "--ttl", ttl.String(), server, "--", "sh", "-c", script, self, server)
	stdin, err := cmd.StdinPipe()
	check(t, err)
	holder := clitest.StartAs(t, cmd)
	fence := holder.Expect(`^fence (\d+)$`)

	leader := b.settle()
	leader.kill()
	s := &session{nodes: b.others(leader)}
	defer s.close()
	least := ttl
	b.await("the lease is renewed", func() bool {
		lines, _, _, err := insist(s, "locks job\r\n", "END")
		check(t, err)
		var ms time.Duration
		if _, err := fmt.Sscanf(lines[0], "LOCK job "+fence+" %d", &ms); err != nil {
			t.Fatalf("the lock with fence %s is gone: %q", fence, lines)
		}
		least = min(least, ms*time.Millisecond)
		return ms*time.Millisecond > least
	})
	if o := clitest.Invoke(t, "", "lock", "job", "--wait", "0", server, "--", "true"); o.Code != 1 {
		t.Errorf("a second command: %+v", o)
	}

	fmt.Fprintln(stdin, "done")
	if code, stderr := holder.Exit(); code != 0 || !strings.Contains(stderr, "COMMITTED") {
		t.Fatalf("exit code %d:\n%s", code, stderr)
	}
	ctx, cancel := context.WithTimeout(context.Background(), testutil.Timeout)
	defer cancel()
	db := b.client()
	if item, err := db.Get(ctx, "result"); err != nil || string(item.Value) != "done" {
		t.Errorf("the result is %q, %v", item.Value, err)
	}
	if _, err := db.Mutex("job").TryLock(ctx); err != nil {
		t.Errorf("the lock was not released: %v", err)
	}
}
