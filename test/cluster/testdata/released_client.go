// This program is built with the Go client of a release. Its arguments are a list of addresses and
// the name of a counter, which selects a way to increment it. For each line of input it does that, and
// prints the new value or the error.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"weensydb/client"
)

var (
	ctx     = context.Background()
	db      *client.Client
	watched atomic.Uint64 // the value of that counter in the last event
)

func main() {
	var err error
	if db, err = client.Open(client.Config{Addr: os.Args[1], Timeout: 30 * time.Second}); err != nil {
		log.Fatal(err)
	}
	key := os.Args[2]
	if key == "watched" {
		started := make(chan struct{})
		go watch(started)
		<-started
	}
	fmt.Println("started")
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		if n, err := increment(key); err != nil {
			fmt.Printf("error %q\n", err)
		} else {
			fmt.Println(n)
		}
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
	keys := []string{key}
	add := func(tx *client.Tx) error {
		item, _ := tx.Get(key) // the caller checks the values
		n, _ = strconv.ParseUint(string(item.Value), 10, 64)
		n++
		return tx.Set(key, fmt.Append(nil, n))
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
			err = failed
			time.Sleep(10 * time.Millisecond)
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
