package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"weensydb"
	"weensydb/client"
)

// startServer stands for a server elsewhere.
func startServer() *weensydb.DB {
	server, err := weensydb.Open(weensydb.Config{Cache: true, Memcache: []string{"127.0.0.1:0"}})
	if err != nil {
		log.Fatal(err)
	}
	return server
}

func Example() {
	ctx := context.Background()
	server := startServer()
	defer server.Close()

	db, err := client.Open(client.Config{Addr: server.MemcacheAddr()})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	if err := db.Set(ctx, "hello", []byte("Hi"), client.TTL(time.Hour)); err != nil {
		log.Fatal(err)
	}
	item, err := db.Get(ctx, "hello")
	if errors.Is(err, client.ErrNotFound) {
		log.Fatal("already an hour ago?")
	}
	fmt.Printf("%s\n", item.Value)
	_, err = db.Get(ctx, "goodbye")
	fmt.Println(err)
	// Output:
	// Hi
	// Get "goodbye": not found
}

// Money moves from one account to another at one instant, if there is enough of it.
// Whoever changes one of the two meanwhile makes the function run again.
func ExampleClient_Update() {
	ctx := context.Background()
	server := startServer()
	defer server.Close()
	db, err := client.Open(client.Config{Addr: server.MemcacheAddr()})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	db.Set(ctx, "alice", []byte("10"))
	db.Set(ctx, "bob", []byte("5"))

	pay := func(from, to string, amount int) error {
		return db.Update(ctx, []string{from, to}, func(tx *client.Tx) error {
			payer, err := tx.Get(from)
			if err != nil {
				return err
			}
			payee, err := tx.Get(to)
			if err != nil {
				return err
			}
			has, _ := strconv.Atoi(string(payer.Value))
			had, _ := strconv.Atoi(string(payee.Value))
			if has < amount {
				return fmt.Errorf("%s has only %d", from, has)
			}
			tx.Set(from, []byte(strconv.Itoa(has-amount)))
			tx.Set(to, []byte(strconv.Itoa(had+amount)))
			return nil
		})
	}
	fmt.Println(pay("alice", "bob", 3))
	fmt.Println(pay("alice", "bob", 30))
	items, _ := db.GetMulti(ctx, "alice", "bob")
	fmt.Printf("%s %s\n", items["alice"].Value, items["bob"].Value)
	// Output:
	// <nil>
	// alice has only 7
	// 7 8
}

// This client verifies the server against a private CA, and logs in.
func ExampleOpen_tls() {
	pem, err := os.ReadFile("ca.pem")
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		log.Fatal("no certificate in ca.pem: ", err)
	}
	db, err := client.Open(client.Config{
		Addr:     "localhost:11211",
		TLS:      &tls.Config{RootCAs: roots},
		User:     "alice",
		Password: os.Getenv("WEENSYDB_PASSWORD"),
	})
	if err != nil {
		log.Fatal(err) // ErrAuth for a wrong password or certificate
	}
	defer db.Close()
}
