package client_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"weensydb"
	"weensydb/client"
)

// tenant gives each tenant its own keys. A complete wrapper overrides every method that its program calls.
type tenant struct {
	client.Cache
	prefix string
}

func (t tenant) Get(ctx context.Context, key string) (client.Item, error) {
	item, err := t.Cache.Get(ctx, t.prefix+key)
	item.Key = key
	return item, err
}

func (t tenant) Add(ctx context.Context, key string, value []byte, options ...client.Option) error {
	return t.Cache.Add(ctx, t.prefix+key, value, options...)
}

func (t tenant) CompareAndSwap(ctx context.Context, item client.Item) error {
	item.Key = t.prefix + item.Key
	return t.Cache.CompareAndSwap(ctx, item)
}

func ExampleCache() {
	db, err := weensydb.Open(weensydb.Config{Cache: true})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	for _, name := range []string{"alice", "bob"} {
		load := func(context.Context) (string, error) { return "plan of " + name, nil }
		fmt.Println(client.Fetch(context.Background(), tenant{db, name + ":"}, "plan", time.Hour, load))
	}
	// Output:
	// plan of alice <nil>
	// plan of bob <nil>
}

type printingHook struct{}

func (printingHook) Start(_ context.Context, op string, keys []string) func(error) {
	fmt.Println(op, keys)
	return nil
}

func ExampleFetch() {
	ctx := context.Background()
	db, err := weensydb.Open(weensydb.Config{Cache: true})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	if err := db.Set(ctx, "price", []byte("an older format")); err != nil {
		log.Fatal(err)
	}
	for range 2 {
		fmt.Println(client.Fetch(ctx, db, "price", time.Minute, func(context.Context) (int, error) { return 42, nil },
			client.ServeStale(time.Hour), client.StaleIfError(),
			client.LoadIfDown(5*time.Second), client.LoadIfUndecodable(),
			client.WithHook(printingHook{})))
	}
	// Output:
	// FetchError [price]
	// FetchMiss [price]
	// 42 <nil>
	// FetchHit [price]
	// 42 <nil>
}
