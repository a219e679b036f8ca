//go:build linux

package rival

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/prometheus/procfs"

	"weensydb/internal/clients/load"
	"weensydb/internal/testutil"
)

func startRedis(t *testing.T, more ...string) *Server {
	testutil.NeedTools(t, "redis-server")
	p := Programs{Redis: "redis-server"}
	s, err := p.RedisServer("redis", more...).Start(t.TempDir(), StartTimeout)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.End(syscall.SIGKILL) })
	return s
}

func TestWorkloadsAndRewriteOnRedis(t *testing.T) {
	s := startRedis(t)
	c := load.DefaultConfig()
	c.Connections, c.Keys, c.ValueSize = 2, 50, "20000"
	for _, c.Workload = range []string{"sessions", "counters", "jobs"} {
		if err := s.Fill(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		results, err := s.Load(s.Target(), c, load.Plan{}).Measure(t.Context(), 0)
		if sum := load.Sum(results); err != nil || sum.Operations == 0 || sum.Failed+sum.Misses > 0 {
			t.Errorf("%s: %+v (error: %v)", c.Workload, sum, err)
		}
	}
	if _, err := FileSystem(s.dir); errors.Is(err, ErrInMemory) {
		testutil.Lacks(t, "a temporary directory on a disk")
	}
	if err := s.Snapshot(t.Context(), StartTimeout); err != nil {
		t.Fatal(err)
	}
	// This server has no log, so only its child has written the sessions.
	if u, err := s.Usage(); err != nil || u.Written < 50*20000 {
		t.Errorf("%+v (error: %v)", u, err)
	}
}

func TestPauseSuspendsARewrite(t *testing.T) {
	s := startRedis(t, "--rdb-key-save-delay", "1000000000") // µs
	if _, err := s.ask(StartTimeout, "SET k v\r\n"+s.save, s.saved); err != nil {
		t.Fatal(err)
	}
	children := s.children()
	if len(children) != 1 {
		t.Fatalf("children %v, want one", children)
	}
	child, err := procfs.NewProc(children[0])
	if err != nil {
		t.Fatal(err)
	}
	hasState := func(state string) func() bool {
		return func() bool {
			stat, err := child.Stat()
			return err == nil && stat.State == state
		}
	}
	resume, err := s.Pause()
	if err != nil {
		t.Fatal(err)
	}
	testutil.Eventually(t, "the child is suspended", hasState("T"))
	resume()
	testutil.Eventually(t, "the child is resumed", hasState("S"))
}

func TestZeroTail(t *testing.T) {
	name := filepath.Join(t.TempDir(), "segment")
	for used, want := range map[int]int64{0: 16384, 1: 12288, 8192: 8192, 16383: 0} {
		content := make([]byte, 16384)
		copy(content, bytes.Repeat([]byte{1}, used))
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := zeroTail(name); got != want || err != nil {
			t.Errorf("%d bytes used: got %d, want %d (error: %v)", used, got, want, err)
		}
	}
}
