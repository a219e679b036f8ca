// Transfer moves money from the account alice on one WeensyDB server to the account bob
// on another.
//
//	transfer 127.0.0.1:11211 192.0.2.7:11211 30
//
// The transfer is atomic, even if this program or a server crashes. See docs/transactions.md#across-databases.
// If TRANSFER_STORE holds the addresses of a cluster, the decisions are kept there, and a
// later run on any machine finishes a transfer that was interrupted.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"

	"weensydb/client"
	"weensydb/commit/transaction"
)

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: transfer EAST WEST AMOUNT")
		os.Exit(2)
	}
	amount, err := strconv.ParseUint(os.Args[3], 10, 32)
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
		defer stop()
		err = transfer(ctx, os.Args[1], os.Args[2], int64(amount))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "transfer:", err)
		os.Exit(1)
	}
	fmt.Println("moved", amount)
}

func transfer(ctx context.Context, eastAddr, westAddr string, amount int64) (err error) {
	east, err := client.Open(client.Config{Addr: eastAddr})
	if err != nil {
		return err
	}
	defer east.Close()
	west, err := client.Open(client.Config{Addr: westAddr})
	if err != nil {
		return err
	}
	defer west.Close()

	config := transaction.Config{
		Dir:       "transfers", // the decision log; must survive restarts
		Resources: map[string]transaction.Resource{"east": transaction.On(east), "west": transaction.On(west)},
	}
	if addrs := os.Getenv("TRANSFER_STORE"); addrs != "" {
		store, err := client.Open(client.Config{Addr: addrs})
		if err != nil {
			return err
		}
		defer store.Close()
		config.Dir, config.Store, config.Prefix = "", store, "transfers/"
	}
	manager, err := transaction.Open(config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, manager.Close()) }()
	return manager.Commit(ctx,
		transaction.Branch{Resource: "east", Prepare: func(ctx context.Context, id string) error {
			return east.Prepare(ctx, id, []string{"alice"}, add("alice", -amount))
		}},
		transaction.Branch{Resource: "west", Prepare: func(ctx context.Context, id string) error {
			return west.Prepare(ctx, id, []string{"bob"}, add("bob", amount))
		}})
}

// add changes the balance of an account, and refuses to overdraw it.
func add(account string, amount int64) func(*client.Tx) error {
	return func(tx *client.Tx) error {
		item, err := tx.Get(account)
		if err != nil {
			return err
		}
		balance, err := strconv.ParseInt(string(item.Value), 10, 64)
		if err != nil {
			return err
		}
		if balance += amount; balance < 0 {
			return fmt.Errorf("%s has insufficient funds", account)
		}
		return tx.Set(account, strconv.AppendInt(nil, balance, 10))
	}
}
