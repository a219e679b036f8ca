// Primes counts the primes below 2^20 with a sieve in a shared region.
//
//	primes 127.0.0.1:11211
//
// Start it on any number of machines, and kill any of them: the others do the remaining work.
// See docs/peers.md#shared-memory.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"

	"weensydb/client"
	"weensydb/dsm"
)

// Byte n of the region says what the number n is.
const (
	unknown = iota
	prime
	notPrime
)

const limit, block = 1 << 20, dsm.PageSize

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: primes ADDRESS[,ADDRESS...]")
		os.Exit(2)
	}
	if err := run(context.Background(), os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "primes:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, addr string) error {
	db, err := client.Open(client.Config{Addr: addr})
	if err != nil {
		return err
	}
	defer db.Close()
	if err := dsm.Create(ctx, db, "primes", limit); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	region, err := dsm.Attach(ctx, db, "primes", dsm.ReadWrite)
	if err != nil {
		return err
	}
	defer region.Detach()

	// The first block has the primes that the others need. A random order keeps the processes apart.
	ours := 0
	for _, n := range append([]int{0}, rand.Perm(limit/block)...) {
		var sieved bool
		err := region.Update(ctx, func(mem []byte) error {
			if sieved = mem[n*block] == unknown; sieved {
				sieve(mem, n*block, (n+1)*block)
			}
			return nil
		})
		if err != nil {
			return err
		}
		if sieved {
			ours++
		}
	}

	var count int
	if err := region.View(ctx, func(mem []byte) error { count = bytes.Count(mem, []byte{prime}); return nil }); err != nil {
		return err
	}
	fmt.Printf("%d primes below %d; this process sieved %d of %d blocks\n", count, limit, ours, limit/block)
	return nil
}

// sieve classifies the numbers from start to end, with the primes below the square root of end.
func sieve(mem []byte, start, end int) {
	for n := start; n < end; n++ {
		if mem[n] = prime; n < 2 {
			mem[n] = notPrime
		}
	}
	for p := 2; p*p < end; p++ {
		if mem[p] != prime {
			continue
		}
		for n := max(p*p, (start+p-1)/p*p); n < end; n += p {
			mem[n] = notPrime
		}
	}
}
