package weensydb_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"strconv"
	"time"

	"weensydb"
)

// A database of the program's own: no listener, 256 MiB. What Set has stored is
// there again when the directory is opened the next time.
func Example() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	db, err := weensydb.Open(weensydb.Config{Dir: dir, Memory: 256 << 20})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()

	if err := db.Set(ctx, "hello", []byte("Hi"), weensydb.TTL(time.Hour)); err != nil {
		log.Fatal(err)
	}
	item, err := db.Get(ctx, "hello")
	if errors.Is(err, weensydb.ErrNotFound) {
		log.Fatal("already an hour ago?")
	}
	fmt.Printf("%s, item %d\n", item.Value, item.ID)
	_, err = db.Get(ctx, "goodbye")
	fmt.Println(err)
	// Output:
	// Hi, item 1
	// Get "goodbye": not found
}

// A change that depends on what is there is tried until nobody has been faster.
// Flags and expiry stay, since they are item's.
func ExampleDB_CompareAndSwap() {
	ctx := context.Background()
	db, _ := weensydb.Open(weensydb.Config{Cache: true})
	defer db.Close()
	db.Set(ctx, "guests", []byte("Ada"))

	invite := func(name string) error {
		for {
			item, err := db.Get(ctx, "guests")
			if err != nil {
				return err
			}
			item.Value = fmt.Appendf(item.Value, ", %s", name)
			err = db.CompareAndSwap(ctx, item)
			if !errors.Is(err, weensydb.ErrExists) {
				return err
			}
		}
	}
	if err := invite("Grace"); err != nil {
		log.Fatal(err)
	}
	item, _ := db.Get(ctx, "guests")
	fmt.Printf("%s\n", item.Value)
	// Output: Ada, Grace
}

// The draft is never in both places, or in neither, even after a crash.
func ExampleDB_Update() {
	ctx := context.Background()
	db, done := openTemporary()
	defer done()
	db.Set(ctx, "inbox", []byte("draft"))

	err := db.Update(ctx, nil, func(tx *weensydb.Tx) error {
		item, err := tx.Get("inbox")
		if err != nil {
			return err
		}
		return errors.Join(tx.Set("archive", item.Value), tx.Delete("inbox"))
	})
	if err != nil {
		log.Fatal(err)
	}
	items, _ := db.GetMulti(ctx, "inbox", "archive")
	for key, item := range items {
		fmt.Printf("%s: %s\n", key, item.Value)
	}
	// Output: archive: draft
}

// Counters are decimal numbers, as memcached's clients know them. The first one
// to count adds the item.
func ExampleDB_Increment() {
	ctx := context.Background()
	db, _ := weensydb.Open(weensydb.Config{Cache: true})
	defer db.Close()

	_, err := db.Increment(ctx, "visits", 1)
	fmt.Println(err)
	err = db.Add(ctx, "visits", []byte("1"), weensydb.TTL(24*time.Hour))
	fmt.Println(err)
	n, err := db.Increment(ctx, "visits", 1)
	fmt.Println(n, err)
	// Output:
	// Increment "visits": not found
	// <nil>
	// 2 <nil>
}

// Nobody sees a state in which both are on duty, or neither is.
func ExampleDB_Exchange() {
	ctx := context.Background()
	db, _ := weensydb.Open(weensydb.Config{Cache: true})
	defer db.Close()
	db.Set(ctx, "duty/Ada", []byte("on duty"))
	db.Set(ctx, "duty/Grace", []byte("off duty"))

	if err := db.Exchange(ctx, "duty/Ada", "duty/Grace"); err != nil {
		log.Fatal(err)
	}
	item, _ := db.Get(ctx, "duty/Grace")
	fmt.Printf("Grace is %s\n", item.Value)
	// Output: Grace is on duty
}

func ExampleDB_All() {
	ctx := context.Background()
	db, _ := weensydb.Open(weensydb.Config{Cache: true})
	defer db.Close()
	db.Set(ctx, "city/Oslo", []byte("709"))
	db.Set(ctx, "city/Turku", []byte("202"))
	db.Set(ctx, "river/Aura", []byte("70"))

	for item, err := range db.All(ctx, "city/") {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s %s\n", item.Key, item.Value)
	}
	// Unordered output:
	// city/Oslo 709
	// city/Turku 202
}

// The program's data, for memcached clients on a listener that it has made.
func ExampleDB_Serve() {
	ctx := context.Background()
	db, _ := weensydb.Open(weensydb.Config{Cache: true})
	defer db.Close()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	go db.Serve(listener)
	db.Set(ctx, "hello", []byte("Hi"))

	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	io.WriteString(client, "get hello\r\nquit\r\n")
	for reply := bufio.NewScanner(client); reply.Scan(); {
		fmt.Println(reply.Text())
	}
	// Output:
	// VALUE hello 0 2
	// Hi
	// END
}

// openTemporary opens a database that is gone when it is done.
func openTemporary() (db *weensydb.DB, done func()) {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	db, err = weensydb.Open(weensydb.Config{Dir: dir})
	if err != nil {
		log.Fatal(err)
	}
	return db, func() {
		db.Close()
		os.RemoveAll(dir)
	}
}

// One process at a time makes the report, wherever they run. A process that was asleep for
// longer than its lease does not know that another makes one, too: so what it has made is
// stored only if it still holds the lock.
func ExampleDB_Mutex() {
	ctx := context.Background()
	db, done := openTemporary()
	defer done()

	grant, err := db.Mutex("report").Lock(ctx)
	if err != nil {
		log.Fatal(err)
	}
	defer grant.Unlock(ctx)
	err = db.Update(ctx, []string{"report"}, func(tx *weensydb.Tx) error {
		tx.Fenced(grant)
		return tx.Set("report", []byte("all is well"))
	})
	if errors.Is(err, weensydb.ErrLost) {
		log.Fatal("the lease expired and another process holds the lock")
	}
	item, _ := db.Get(ctx, "report")
	fmt.Printf("%s\n", item.Value)
	// Output: all is well
}

// A message and what was made of it are one step: the sum is right however often a message
// is taken, and whoever dies in between.
func ExampleDB_Mailbox() {
	ctx := context.Background()
	db, done := openTemporary()
	defer done()
	orders := db.Mailbox("orders")
	orders.Send(ctx, []byte("12"))
	orders.Send(ctx, []byte("30"))

	for {
		order, err := orders.TryTake(ctx)
		if errors.Is(err, weensydb.ErrEmpty) {
			break
		}
		if err != nil {
			log.Fatal(err)
		}
		err = db.Update(ctx, []string{"sum"}, func(tx *weensydb.Tx) error {
			item, _ := tx.Get("sum")
			sum, _ := strconv.Atoi(string(item.Value))
			n, _ := strconv.Atoi(string(order.Body))
			tx.Ack(order)
			return tx.Set("sum", []byte(strconv.Itoa(sum+n)))
		})
		if err != nil {
			log.Fatal(err)
		}
	}
	item, _ := db.Get(ctx, "sum")
	fmt.Printf("%s\n", item.Value)
	// Output: 42
}

// Of all candidates one is the leader, and everybody can know which.
func ExampleDB_Election() {
	ctx := context.Background()
	db, done := openTemporary()
	defer done()

	election := db.Election("scheduler")
	grant, err := election.Campaign(ctx, []byte("10.0.0.7:8080"))
	if err != nil {
		log.Fatal(err)
	}
	for leader, err := range election.Observe(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s, %v\n", leader.Value, leader.Epoch == grant.Fence())
		break
	}
	fmt.Println(election.Resign(ctx))
	// Output:
	// 10.0.0.7:8080, true
	// <nil>
}

func ExampleFetch() {
	ctx := context.Background()
	db, err := weensydb.Open(weensydb.Config{Cache: true})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()

	type User struct{ Name string }
	queryUser := func(_ context.Context, id int) (User, error) {
		fmt.Println("loading", id)
		return User{"alice"}, nil
	}
	for range 2 {
		user, err := weensydb.Fetch(ctx, db, "user:42", time.Hour, func(ctx context.Context) (User, error) {
			return queryUser(ctx, 42)
		})
		fmt.Println(user.Name, err)
	}
	// Output:
	// loading 42
	// alice <nil>
	// alice <nil>
}

// A key for each name makes names unique. It changes in the same transaction as the user.
func Example_uniqueName() {
	ctx := context.Background()
	db, done := openTemporary()
	defer done()
	rename := func(id, name string) error {
		return db.Update(ctx, nil, func(tx *weensydb.Tx) error {
			if old, err := tx.Get("user:" + id); err == nil {
				tx.Delete("name:" + string(old.Value))
			}
			if err := tx.Add("name:"+name, []byte(id)); err != nil {
				return err // ErrExists: the name is taken
			}
			return tx.Set("user:"+id, []byte(name))
		})
	}
	fmt.Println(rename("1", "Ann Lee"))
	fmt.Println(errors.Is(rename("2", "Ann Lee"), weensydb.ErrExists))
	fmt.Println(rename("1", "Ann Kim"), rename("2", "Ann Lee"))
	// Output:
	// <nil>
	// true
	// <nil> <nil>
}
