package dsm

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// A bank has one account in each page. After the balance comes, in a teller's own page, the
// number of its transfers. Balances may be negative, and their total is 0.
const accounts, tellers = 48, 4

func word(mem []byte, page, index int) int64 {
	return int64(binary.LittleEndian.Uint64(mem[page*PageSize+8*index:]))
}

func addTo(mem []byte, page, index int, amount int64) {
	binary.LittleEndian.PutUint64(mem[page*PageSize+8*index:], uint64(word(mem, page, index)+amount))
}

func checkTotal(mem []byte) error {
	var total int64
	for n := range accounts {
		total += word(mem, n, 0)
	}
	if total != 0 {
		return fmt.Errorf("a view has the total %d", total)
	}
	return nil
}

func transfer(ctx context.Context, r *Region, random *rand.Rand, teller int) error {
	from, to, amount := random.IntN(accounts), random.IntN(accounts), 1+random.Int64N(1000)
	return r.Update(ctx, func(mem []byte) error {
		addTo(mem, from, 0, -amount)
		addTo(mem, to, 0, amount)
		addTo(mem, teller, 1, 1)
		return nil
	})
}

// audit checks the total until ctx ends, now and then through a new attachment that has no copies.
func audit(ctx context.Context, db DB) error {
	for ctx.Err() == nil {
		r, err := Attach(ctx, db, name, ReadOnly)
		if err == nil {
			for i := 0; i < 20 && err == nil; i++ {
				generation := r.cache.generation.Load()
				if err = r.View(ctx, checkTotal); err == nil {
					err = r.cache.await(ctx, func() bool { return r.cache.generation.Load() != generation })
				}
			}
			r.Detach()
		}
		if err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

type tellerConfig struct {
	Addr string
	ID   int
	Seed uint64
}

var teller = testutil.Role[tellerConfig]("DSM_TELLER")

// runTeller makes transfers while it audits. It reports their number whenever it reads a byte,
// once it has made some more, and at the end of its input.
func runTeller(c tellerConfig) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	db, err := client.Open(client.Config{Addr: c.Addr, Conns: 1})
	if err != nil {
		return err
	}
	r, err := Attach(ctx, db, name, ReadWrite)
	if err != nil {
		return err
	}
	audited, asked := make(chan error, 1), make(chan error)
	go func() { audited <- audit(ctx, db) }()
	go func() {
		for {
			_, err := os.Stdin.Read(make([]byte, 1))
			asked <- err
		}
	}()
	random, reportAt := rand.New(rand.NewPCG(c.Seed, uint64(c.ID))), -1
	for done := 1; ; done++ {
		if err := errors.Join(transfer(ctx, r, random, c.ID), r.View(ctx, checkTotal)); err != nil {
			return err
		}
		select {
		case err := <-audited:
			return err
		case err := <-asked:
			if reportAt = done + 10; err == io.EOF {
				fmt.Println(done)
				cancel()
				return <-audited
			}
		default:
		}
		if done == reportAt {
			fmt.Println(done)
		}
	}
}

// TestFourProcessesMoveMoney kills one of four processes. Every View of every process has the
// right total, and each transfer of the others takes effect once.
func TestFourProcessesMoveMoney(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	addr := openDB(t, weensydb.Config{}).MemcacheAddr()
	r := newRegion(t, openClient(t, client.Config{Addr: addr}), accounts*PageSize)
	var children []*testutil.Child
	for id := range tellers {
		children = append(children, teller.Start(t, tellerConfig{addr, id, testutil.Seed(t)}))
	}
	var reported [tellers]int64
	collect := func(id int) {
		line, err := children[id].ReadLine()
		must(t, err)
		_, err = fmt.Sscan(line, &reported[id])
		must(t, err)
	}
	progress := func(first int) {
		for id := first; id < tellers; id++ {
			children[id].Stdin.Write([]byte{0})
			collect(id)
		}
		must(t, r.View(t.Context(), checkTotal))
	}
	progress(0)
	children[0].Kill()
	progress(1)
	for id := 1; id < tellers; id++ {
		children[id].Stdin.Close()
		collect(id)
		must(t, children[id].Stop())
	}
	must(t, r.Sync(t.Context()))
	must(t, r.View(t.Context(), func(mem []byte) error {
		for id, want := range reported {
			if got := word(mem, id, 1); got != want && (id > 0 || got < want) {
				return fmt.Errorf("teller %d has made %d transfers, and the region has %d", id, want, got)
			}
		}
		return checkTotal(mem)
	}))
}

// TestRegionSurvivesLostLeaders kills or stops the leader while each teller uses its own attachment.
// No call fails, every View has the right total, and no transfer is lost or repeated.
func TestRegionSurvivesLostLeaders(t *testing.T) {
	testutil.SoakOnly(t) // see TestRegionOutlivesItsServer
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.LogLimit = 256 << 10
		db, ctx := openClient(t, client.Config{Addr: c.Start(3).MemcacheAddrs(), Timeout: testutil.Timeout}), t.Context()
		must(t, Create(ctx, db, name, accounts*PageSize))
		var regions []*Region
		var done atomic.Int64 // transfers, which all count in the page of teller 0
		var stopped atomic.Bool
		var running sync.WaitGroup
		defer running.Wait()
		defer stopped.Store(true)
		for id := range tellers {
			r, random := attach(t, db, ReadWrite), rand.New(rand.NewPCG(testutil.Seed(t), uint64(id)))
			regions = append(regions, r)
			running.Go(func() {
				for ; !stopped.Load(); time.Sleep(testutil.N(2 * time.Millisecond)) {
					if err := errors.Join(transfer(ctx, r, random, 0), r.View(ctx, checkTotal)); err != nil {
						t.Error(err)
						return
					}
					done.Add(1)
				}
			})
		}
		progress := func() {
			before := done.Load()
			testutil.Eventually(t, "more transfers", func() bool { return done.Load() > before+20 || t.Failed() })
		}
		for round := range testutil.Size(3, 4, 24) {
			progress()
			leader := c.Leader()
			if round%4 == 1 {
				leader.Stop()
			} else {
				leader.Kill()
			}
			progress()
			leader.Start()
			c.AwaitVoters(3)
		}
		stopped.Store(true)
		running.Wait()
		for _, r := range regions {
			must(t, r.Sync(ctx))
			must(t, r.View(ctx, func(mem []byte) error {
				if got := word(mem, 0, 1); got != done.Load() {
					return fmt.Errorf("the region has %d of %d transfers", got, done.Load())
				}
				return checkTotal(mem)
			}))
		}
	})
}

// TestAuditCatches leaves a page out of the broadcast of a transfer.
func TestAuditCatches(t *testing.T) {
	db := openDB(t, weensydb.Config{})
	writer := newRegion(t, db, accounts*PageSize)
	r := attach(t, &spy{DB: db, broadcast: func(_ context.Context, e client.Event, deliver func(client.Event)) error {
		e.Changes = slices.DeleteFunc(slices.Clone(e.Changes), func(c client.Change) bool { return c.Item.Key == writer.pageKey(1) })
		deliver(e)
		return nil
	}}, ReadOnly)
	must(t, r.View(t.Context(), checkTotal))
	must(t, writer.Update(t.Context(), func(mem []byte) error { addTo(mem, 0, 0, -1); addTo(mem, 1, 0, 1); return nil }))
	must(t, r.Sync(t.Context()))
	if r.View(t.Context(), checkTotal) == nil {
		t.Error("half a transfer has the right total")
	}
}

// TestGoroutinesShareARegion ends with a Detach in the middle of their calls.
func TestGoroutinesShareARegion(t *testing.T) {
	onBoth(t, func(t *testing.T, db DB) {
		r, ctx, seed := newRegion(t, db, accounts*PageSize), t.Context(), testutil.Seed(t)
		var group, started sync.WaitGroup
		for id := range tellers {
			started.Add(1)
			group.Go(func() {
				ready := sync.OnceFunc(started.Done)
				defer ready()
				random, mem := rand.New(rand.NewPCG(seed, uint64(id))), make([]byte, r.Size())
				for done := 0; ; done++ {
					if done == testutil.Size(20, 100, 2000) {
						ready()
					}
					err := errors.Join(transfer(ctx, r, random, id), r.View(ctx, checkTotal))
					if err == nil {
						if _, err = r.ReadAt(mem, 0); err == nil {
							err = checkTotal(mem)
						}
					}
					if err != nil {
						wantError(t, "the last call", err, ErrDetached)
						return
					}
				}
			})
		}
		started.Wait()
		must(t, r.Detach())
		group.Wait()
	})
}
