//go:build linux

// Package fleet compares client.Fleet with gomemcache, on a page of 521 keys over 8 servers:
//
//	go test -C bench ./fleet -run - -bench . -benchtime 5s
package fleet

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bradfitz/gomemcache/memcache"
	"golang.org/x/sys/unix"

	"weensydb/bench/rival"
	"weensydb/client"
	"weensydb/internal/testutil"
)

const (
	servers  = 8
	pageKeys = 521
	pages    = 4  // different ones, read in rotation
	turn     = 32 // pages that each caller reads before the other client has its turn
)

var (
	programs  = rival.Programs{Source: "../..", Memory: "64M"}
	valueSize = flag.Int("value", 100, "size of a value, in `bytes`")
)

func TestMain(m *testing.M) {
	flag.StringVar(&programs.Memcached, "memcached", "memcached", "the memcached `program`")
	os.Exit(m.Run())
}

var must = testutil.Must

// A reader reads a page with one of the clients, and checks that all keys were found.
type reader func(page int)

// start starts the servers, and stores every page through both clients, which place keys differently.
func start(t testing.TB, kind rival.Rival) (fleet, gomemcache reader, pids []int) {
	var addrs []string
	for range servers {
		s, err := kind.Start(t.TempDir(), rival.StartTimeout)
		must(t, err)
		t.Cleanup(func() { s.End(syscall.SIGKILL) })
		addrs, pids = append(addrs, s.Target().Address), append(pids, s.PID())
	}
	ours, err := client.OpenFleet(client.Config{Addr: strings.Join(addrs, ","), Timeout: time.Minute})
	must(t, err)
	t.Cleanup(func() { ours.Close() })
	theirs := memcache.New(addrs...)
	theirs.Timeout, theirs.MaxIdleConns = time.Minute, 1000 // it never has to reconnect
	t.Cleanup(func() { theirs.Close() })

	var keys [pages][]string
	ctx, value := t.Context(), make([]byte, *valueSize)
	for i := range pages * pageKeys {
		key := fmt.Sprintf("user:%08d:profile", i)
		keys[i%pages] = append(keys[i%pages], key)
		must(t, ours.Set(ctx, key, value, client.TTL(time.Hour)))
		must(t, theirs.Set(&memcache.Item{Key: key, Value: value, Expiration: 3600}))
	}
	check := func(found int, err error) {
		if found != pageKeys || err != nil {
			t.Errorf("found %d of %d keys: %v", found, pageKeys, err)
		}
	}
	fleet = func(page int) {
		items, err := ours.GetMulti(ctx, keys[page%pages]...)
		check(len(items), err)
	}
	gomemcache = func(page int) {
		items, err := theirs.GetMulti(keys[page%pages])
		check(len(items), err)
	}
	return fleet, gomemcache, pids
}

// A tally has the measurements of one client.
type tally struct {
	turns          []time.Duration
	cpu, serverCPU time.Duration
	allocs, bytes  uint64
}

// cpuTime sums the CPU clocks of processes. 0 is this process.
func cpuTime(pids ...int) (sum time.Duration) {
	for _, pid := range pids {
		var used unix.Timespec
		unix.ClockGettime(^int32(pid)<<3|2, &used) // the ID that clock_getcpuclockid returns
		sum += time.Duration(used.Nano())
	}
	return sum
}

func (t *tally) takeTurn(read reader, callers int, pids []int) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	serverCPU, cpu, began := cpuTime(pids...), cpuTime(0), time.Now()
	var running sync.WaitGroup
	for caller := range callers {
		running.Go(func() {
			for page := range turn {
				read(caller + page)
			}
		})
	}
	running.Wait()
	t.turns, t.cpu = append(t.turns, time.Since(began)), t.cpu+cpuTime(0)-cpu
	t.serverCPU += cpuTime(pids...) - serverCPU
	runtime.ReadMemStats(&after)
	t.allocs += after.Mallocs - before.Mallocs
	t.bytes += after.TotalAlloc - before.TotalAlloc
}

// report gives the figures per page. The elapsed time is that of the median turn.
func (t *tally) report(b *testing.B, name string, callers int) {
	slices.Sort(t.turns)
	total := float64(len(t.turns) * turn * callers)
	b.ReportMetric(float64(t.turns[len(t.turns)/2].Microseconds())/float64(turn*callers), name+"-us")
	b.ReportMetric(float64(t.cpu.Microseconds())/total, name+"-cpu-us")
	b.ReportMetric(float64(t.serverCPU.Microseconds())/total, name+"-server-cpu-us")
	b.ReportMetric(float64(t.allocs)/total, name+"-allocs")
	b.ReportMetric(float64(t.bytes)/total, name+"-B")
}

// BenchmarkPage alternates between the clients, so that other load on the machine affects both alike.
func BenchmarkPage(b *testing.B) {
	must(b, programs.Build(b.TempDir()))
	for _, kind := range []rival.Rival{programs.Weensy("weensydb", "--cache", "--http", ""), programs.MemcachedServer("memcached", "-t", "1")} {
		b.Run(kind.Name, func(b *testing.B) {
			fleet, gomemcache, pids := start(b, kind)
			for _, callers := range []int{1, 16} {
				b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
					var warmUp, ours, theirs tally
					warmUp.takeTurn(fleet, callers, pids)
					warmUp.takeTurn(gomemcache, callers, pids)
					for b.Loop() {
						ours.takeTurn(fleet, callers, pids)
						theirs.takeTurn(gomemcache, callers, pids)
					}
					b.ReportMetric(0, "ns/op")
					ours.report(b, "fleet", callers)
					theirs.report(b, "gomemcache", callers)
				})
			}
		})
	}
}

func TestPageAllocations(t *testing.T) {
	testutil.NeedTools(t, programs.Memcached)
	fleet, gomemcache, _ := start(t, programs.MemcachedServer("memcached", "-t", "1"))
	ours, theirs := testing.AllocsPerRun(50, func() { fleet(0) }), testing.AllocsPerRun(50, func() { gomemcache(0) })
	if ours > theirs/10 {
		t.Errorf("a page takes %v allocations, and %v with gomemcache; want at most a tenth", ours, theirs)
	}
}
