package store

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// A clearing is a bank whose transfers are two transactions, one for each account, that are
// prepared, and then committed or aborted together. They come in any order, so that two can each
// hold what the other wants: the second to find out gives back what it has, and tries again.
type clearing struct {
	tab  *Table
	exec executor
	wait sync.WaitGroup
}

const (
	clearingAccounts = 6
	clearingDeposit  = 100
)

var errMoney = errors.New("money has come from nowhere, or gone")

// do executes a request, and waits for what is held.
func (c *clearing) do(req *Request) *Result {
	for {
		res := new(Result)
		c.exec(c.tab, req, linearNow, res)
		if !res.Status.Again() {
			return res
		}
		if res.Status != Held {
			time.Sleep(time.Microsecond) // a snapshot is being taken
			continue
		}
		over := make(chan struct{})
		c.tab.Await(&Wait{Ended: func(bool) { close(over) }}, res.Holder)
		<-over
	}
}

func balanceOf(i int) []byte { return fmt.Appendf(nil, "account-%d", i) }

// half prepares the change of one account, or reports false if somebody holds it.
func (c *clearing) half(name string, n, change int) bool {
	for {
		old := new(Result)
		if c.exec(c.tab, &Request{Op: Get, Key: balanceOf(n)}, linearNow, old); old.Status == Held {
			return false // to wait here, with the other half prepared, could be for ever
		}
		balance, err := strconv.Atoi(string(old.Value))
		if err != nil {
			panic(err)
		}
		req := &Request{Op: Transact, Tx: &Transaction{Name: name, Outcomes: make([]Outcome, 1), Requests: []Request{
			{Op: Set, Key: balanceOf(n), Value: []byte(strconv.Itoa(balance + change)), HasCompare: true, Compare: old.Item.CAS},
		}}}
		res := new(Result)
		switch c.exec(c.tab, req, linearNow, res); res.Status {
		case OK:
			return true
		case Held:
			return false
		case Exists: // somebody else has changed it
		default:
			panic(fmt.Sprint("prepare: status ", res.Status))
		}
	}
}

func (c *clearing) transfer(r *rand.Rand, name string) {
	from := r.IntN(clearingAccounts)
	to := (from + 1 + r.IntN(clearingAccounts-1)) % clearingAccounts
	for try := 0; ; try++ {
		first, second := fmt.Sprint(name, try, "a"), fmt.Sprint(name, try, "b")
		if !c.half(first, from, -1) {
			c.do(&Request{Op: Get, Key: balanceOf(from)}) // which waits
			continue
		}
		op := Commit
		if !c.half(second, to, 1) {
			op, second = Abort, first
		}
		for _, half := range []string{first, second} {
			if res := c.do(&Request{Op: op, Key: []byte(half)}); res.Status != OK {
				panic(fmt.Sprint("end: status ", res.Status))
			}
		}
		if op == Commit {
			return
		}
	}
}

// audit adds up all accounts. As the halves are committed one after the other, what it finds is
// right only if it waits for both.
func (c *clearing) audit() error {
	requests := make([]Request, clearingAccounts)
	for i := range requests {
		requests[i] = Request{Op: Get, Key: balanceOf(i)}
	}
	tx := &Transaction{Requests: requests, Outcomes: make([]Outcome, clearingAccounts)}
	c.do(&Request{Op: Transact, Tx: tx})
	total := 0
	for _, o := range tx.Outcomes {
		balance, _ := strconv.Atoi(string(o.Value))
		total += balance
	}
	if total != clearingAccounts*clearingDeposit {
		return fmt.Errorf("%w: %d instead of %d", errMoney, total, clearingAccounts*clearingDeposit)
	}
	return nil
}

// run has so many clients transfer money, while others audit, and the Table is swept and photographed.
func (c *clearing) run(r *rand.Rand, clients, transfers int) (err error) {
	c.tab = newHolder(64 << 20)
	for i := range clearingAccounts {
		c.do(&Request{Op: Set, Key: balanceOf(i), Value: []byte(strconv.Itoa(clearingDeposit))})
	}
	for n := range clients {
		r := rand.New(rand.NewPCG(r.Uint64(), uint64(n)))
		c.wait.Go(func() {
			for i := range transfers {
				c.transfer(r, fmt.Sprint(n, "-", i, "-"))
			}
		})
	}
	done := make(chan struct{})
	go func() {
		c.wait.Wait()
		close(done)
	}()
	for ended := false; !ended && err == nil; {
		select {
		case <-done:
			ended = true
		default:
		}
		err = c.audit()
		shoot(c.tab, (*Table).Snapshot, linearNow)
		c.tab.Sweep(linearNow, Buckets, math.MaxInt)
	}
	<-done
	if err == nil {
		err = c.tab.checkInvariants()
	}
	c.tab.arena.Close()
	return err
}

// TestPreparedStorm: transfers that cross each other neither stop for ever nor lose money, and nobody
// ever sees half of one.
func TestPreparedStorm(t *testing.T) {
	defer time.AfterFunc(testutil.Timeout, func() { panic("nothing moves: see the goroutines") }).Stop()
	c := clearing{exec: (*Table).Execute}
	if err := c.run(newRand(t), 6, testutil.Pick(100, 400)); err != nil {
		t.Error(err)
	}
}

// TestPreparedStormCatches: the same test finds a Table in which transactions read what is held.
func TestPreparedStormCatches(t *testing.T) {
	testutil.SoakOnly(t)
	readsOn := func(tab *Table, req *Request, now int64, res *Result) {
		tab.Execute(req, now, res)
		if res.Status != Held || req.Op != Transact || req.Tx.Name != "" {
			return
		}
		for i := range req.Tx.Requests {
			one := new(Result)
			s, tag := tab.place(req.Tx.Requests[i].Key)
			tab.stripes[s].mu.Lock()
			var v view
			if _, ok := tab.stripes[s].find(tab.arena, req.Tx.Requests[i].Key, tag, &v); ok {
				one.Value = tab.arena.append(nil, v.value)
			}
			tab.stripes[s].mu.Unlock()
			req.Tx.Outcomes[i] = one.Outcome
		}
		res.Status = OK
	}
	r := newRand(t)
	for range 100 {
		c := clearing{exec: readsOn}
		if err := c.run(r, 6, 50); errors.Is(err, errMoney) {
			t.Log(err)
			return
		}
	}
	t.Error("nobody has noticed")
}
