// This program is built with the Go client of a release. Its arguments are a list of addresses and a timeout.
// It increments counters, each in another way, and exits with an error if one has a wrong value. For each
// line of input it completes a round without a failed call, and prints how many calls have failed so far.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"weensydb/client"
)

var (
	ctx      = context.Background()
	db       *client.Client
	watched  atomic.Uint64 // the value of that counter in the last event
	failures int
)

// A counter includes every acknowledged increment, and may include those that failed.
type counter struct {
	key            string
	value, inDoubt uint64
}

func main() {
	timeout, err := time.ParseDuration(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	db, err = client.Open(client.Config{Addr: os.Args[1], Timeout: timeout})
	if err != nil {
		log.Fatal(err)
	}
	counters := []counter{{key: "incremented"}, {key: "updated"}, {key: "prepared"}, {key: "locked"}, {key: "mailed"}, {key: "watched"}}
	for _, c := range counters {
		if err := db.Set(ctx, c.key, []byte("0")); err != nil {
			log.Fatal(err)
		}
	}
	started := make(chan struct{})
	go watch(started)
	<-started

	asked := make(chan struct{})
	go func() {
		for in := bufio.NewScanner(os.Stdin); in.Scan(); {
			asked <- struct{}{}
		}
		os.Exit(0)
	}()
	for {
		select {
		case <-asked:
			for !round(counters) {
			}
			fmt.Println(failures)
		case <-time.After(50 * time.Millisecond):
			round(counters)
		}
	}
}

// round increments each counter once, and reports whether no call has failed.
func round(counters []counter) (clean bool) {
	for i := range counters {
		c := &counters[i]
		n, err := increment(c.key)
		if err != nil {
			noteFailure(err)
			c.inDoubt++
			return false
		}
		if n <= c.value || n > c.value+1+c.inDoubt {
			log.Fatalf("%s is %d, after %d and %d failed calls", c.key, n, c.value, c.inDoubt)
		}
		c.inDoubt -= n - c.value - 1
		c.value = n
	}
	return true
}

// noteFailure ends the program unless a restart of a node explains err.
func noteFailure(err error) {
	if !errors.Is(err, client.ErrUnknownOutcome) && !errors.Is(err, client.ErrLost) {
		log.Fatal("unexpected error: ", err)
	}
	log.Print(err)
	if !errors.Is(err, net.ErrClosed) { // the client of 0.2.0 closes its connections if a transfer is slow
		failures++
	}
}

// watch ends the program if an event is missing or repeated.
func watch(started chan<- struct{}) {
	for event, err := range db.Watch(ctx, "watched") {
		if err != nil {
			log.Fatal("watch: ", err)
		}
		if started != nil {
			close(started)
			started = nil
		}
		for _, change := range event.Changes {
			if got, want := string(change.Item.Value), fmt.Sprint(watched.Add(1)); got != want {
				log.Fatalf("watch: got %s, want %s", got, want)
			}
		}
	}
}

func increment(key string) (n uint64, err error) {
	keys := []string{key, key + "-a", key + "-b", key + "-c"} // copies, so that a transaction spans shards
	add := func(tx *client.Tx) (err error) {
		item, _ := tx.Get(keys[len(keys)-1]) // the caller checks the values
		n, _ = strconv.ParseUint(string(item.Value), 10, 64)
		n++
		for _, key := range keys {
			err = errors.Join(err, tx.Set(key, fmt.Append(nil, n)))
		}
		return err
	}
	switch key {
	case "updated":
		err = db.Update(ctx, keys, add)
	case "prepared":
		name, resolve := fmt.Sprint("released", time.Now().UnixNano()), db.CommitPrepared
		if err = db.Prepare(ctx, name, keys, add); err != nil {
			resolve = db.AbortPrepared
		}
		for failed := resolve(ctx, name); failed != nil; failed = resolve(ctx, name) {
			noteFailure(failed)
		}
	case "locked":
		mutex := db.Mutex(key)
		mutex.TTL = 5 * time.Second
		g, err := mutex.Lock(ctx)
		if err != nil {
			return 0, err
		}
		err = db.Update(ctx, keys, func(tx *client.Tx) error { tx.Fenced(g); return add(tx) })
		return n, errors.Join(err, g.Unlock(ctx))
	case "mailed":
		box := db.Mailbox(key)
		box.Lease = 5 * time.Second // after a lost reply, Take waits until the message returns
		if err := box.Send(ctx, nil); err != nil {
			return 0, err
		}
		m, err := box.Take(ctx)
		if err != nil {
			return 0, err
		}
		err = db.Update(ctx, keys, func(tx *client.Tx) error { tx.Ack(m); return add(tx) })
		return n, err
	case "watched":
		for n, err = db.Increment(ctx, key, 1); watched.Load() < n; {
			time.Sleep(time.Millisecond)
		}
	default:
		n, err = db.Increment(ctx, key, 1)
	}
	return n, err
}
