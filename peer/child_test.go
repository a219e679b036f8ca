package peer_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/peer"
)

// counterRole is a peer that counts in a file.
const counterRole = testutil.Role[job]("WEENSYDB_PEER_CHILD")

// A job is what such a peer has to do.
type job struct {
	Config   peer.Config
	File     string // with the number
	Count    int    // how often to add one
	Unlocked bool   // a broken variant: without the lock
	Stuck    bool   // in the end say so, and keep the lock
	Gate     string // if set, the last increment waits until this file exists
}

func work(j job) error {
	ctx := context.Background()
	p, err := peer.Join(j.Config)
	if err != nil {
		return err
	}
	for i := range j.Count {
		for i == j.Count-1 && j.Gate != "" {
			if _, err := os.Stat(j.Gate); err == nil {
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
		if err := j.add(ctx, p.Mutex("counter")); err != nil {
			return err
		}
	}
	if j.Stuck {
		if _, err := acquire(ctx, p.Mutex("counter")); err != nil {
			return err
		}
		fmt.Println("stuck")
		select {}
	}
	fmt.Println("done")
	return errors.Join(p.Leave(ctx), p.Close())
}

// stalled is the suffix of a file that a process creates if it has outlived its lease.
const stalled = ".stalled"

// acquire tries again if the process stalled just as the lock was granted.
func acquire(ctx context.Context, m *peer.Mutex) (*peer.Grant, error) {
	for {
		if g, err := m.Lock(ctx); !errors.Is(err, peer.ErrLost) {
			return g, err
		}
	}
}

// add increments the counter slowly.
func (j *job) add(ctx context.Context, m *peer.Mutex) error {
	if !j.Unlocked {
		g, err := acquire(ctx, m)
		if err != nil {
			return err
		}
		defer func() {
			if errors.Is(g.Unlock(ctx), peer.ErrLost) {
				os.WriteFile(j.File+stalled, nil, 0o600)
			}
		}()
	}
	n, err := number(j.File)
	if err != nil {
		return err
	}
	time.Sleep(time.Millisecond)
	return os.WriteFile(j.File, make([]byte, n+1), 0o600)
}

// number returns the counter, which is the size of the file. Overlapping writes can lower a size, but never
// raise it. Digits could mix: "77" written over "104" is "774".
func number(file string) (int, error) {
	info, err := os.Stat(file)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	return int(info.Size()), nil
}

// jobs are those of peers that count together.
func jobs(t *testing.T, network string, peers, count int) []job {
	t.Helper()
	dir := t.TempDir()
	places := addresses(t, network, peers)
	all := make([]job, peers)
	for i := range all {
		id := fmt.Sprint(i + 1)
		all[i] = job{
			Config: peer.Config{ID: id, Peers: places, Dir: filepath.Join(dir, id)},
			File:   filepath.Join(dir, "number"), Count: count,
		}
	}
	return all
}

// count has five processes count, and returns the sum.
func count(t *testing.T, all []job) int {
	t.Helper()
	var children []*testutil.Child
	for _, j := range all {
		children = append(children, counterRole.Start(t, j))
	}
	for _, c := range children {
		c.Expect(t, "done")
		must(t, c.Stop())
	}
	n, err := number(all[0].File)
	must(t, err)
	return n
}

// TestProcesses: five processes increment a shared counter, and no update is lost.
func TestProcesses(t *testing.T) {
	t.Parallel() // the tests of this package wait most of the time
	for _, c := range []struct {
		network string
		classic bool
		each    int
	}{
		{"tcp", false, 20},
		{"tcp", true, 20},
		{"udp", false, 5},
		{"unix", false, 5},
	} {
		t.Run(fmt.Sprintf("%s,classic=%v", c.network, c.classic), func(t *testing.T) {
			t.Parallel()
			if c.network != "tcp" {
				testutil.SoakOnly(t)
			}
			all := jobs(t, c.network, 5, c.each)
			for i := range all {
				all[i].Config.Classic = c.classic
			}
			if n := count(t, all); n != 5*c.each {
				t.Errorf("the number is %d, not %d", n, 5*c.each)
			}
		})
	}
}

// TestProcessesCatches: without the lock updates are lost.
func TestProcessesCatches(t *testing.T) {
	testutil.SoakOnly(t)
	all := jobs(t, "unix", 5, 100)
	for i := range all {
		all[i].Unlocked = true
	}
	if n := count(t, all); n >= 500 {
		t.Errorf("the number is %d without the lock", n)
	}
}

// TestKilled: five count together, and one is killed while it has the lock. The others go on
// without it.
func TestKilled(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	for _, network := range []string{"tcp", "udp", "unix"} {
		t.Run(network, func(t *testing.T) {
			t.Parallel()
			all := jobs(t, network, 5, 10)
			for i := range all {
				all[i].Config.TTL = 3 * time.Second
			}
			if n := killLast(t, all, longWait); n != 42 {
				t.Errorf("the number is %d, not 42", n)
			}
		})
	}
}

// TestKilledCatches: the algorithm as it was published has no cure: nobody gets the lock again.
func TestKilledCatches(t *testing.T) {
	t.Parallel()
	all := jobs(t, "unix", 5, 10)
	for i := range all {
		all[i].Config.Classic = true
	}
	if n := killLast(t, all, time.Second); n >= 42 {
		t.Errorf("the number is %d: they go on", n)
	}
}

// killLast has processes count, kills the last one within its third turn, and gives the others so
// long for the rest of theirs.
func killLast(t *testing.T, all []job, patience time.Duration) (sum int) {
	t.Helper()
	last := len(all) - 1
	all[last].Count, all[last].Stuck = 2, true
	var children []*testutil.Child
	for _, j := range all {
		children = append(children, counterRole.Start(t, j))
	}
	children[last].Expect(t, "stuck")
	must(t, children[last].Process.Kill())
	late := time.AfterFunc(patience, func() {
		for _, c := range children {
			c.Process.Kill()
		}
	})
	defer late.Stop()
	for _, c := range children[:last] {
		c.Stop() // if it was killed, the sum tells
	}
	sum, err := number(all[0].File)
	must(t, err)
	return sum
}
