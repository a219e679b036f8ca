package dsm_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log"
	"os"

	"weensydb"
	"weensydb/dsm"
)

func Example() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "dsm-example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	db, err := weensydb.Open(weensydb.Config{Dir: dir}) // or client.Open
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()

	const alice, bob = 0, 500_000 // offsets
	err = dsm.Create(ctx, db, "accounts", 1<<20)
	if err != nil {
		log.Fatal(err)
	}
	region, err := dsm.Attach(ctx, db, "accounts", dsm.ReadWrite)
	if err != nil {
		log.Fatal(err)
	}
	defer region.Detach()

	_, err = region.WriteAt([]byte{100}, alice)
	if err != nil {
		log.Fatal(err)
	}
	err = region.Update(ctx, func(mem []byte) error {
		if mem[alice] < 30 {
			return errors.New("insufficient funds")
		}
		mem[alice] -= 30
		mem[bob] += 30
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}

	var a, b byte
	err = region.View(ctx, func(mem []byte) error {
		a, b = mem[alice], mem[bob]
		return nil
	})
	fmt.Println(a, b, err)
	// Output: 70 30 <nil>
}

func ExampleLocal() {
	ctx, name := context.Background(), fmt.Sprint("counter-", os.Getpid())
	local, err := dsm.CreateLocal(name, 8, 0o600) // other processes call AttachLocal
	if err != nil {
		log.Fatal(err)
	}
	defer dsm.RemoveLocal(name)
	defer local.Detach()
	counter := local.Bytes()

	abandoned, err := local.Lock(ctx)
	if err != nil {
		log.Fatal(err)
	}
	if abandoned {
		log.Print("the previous holder died, perhaps in the middle of a change")
	}
	binary.LittleEndian.PutUint64(counter, binary.LittleEndian.Uint64(counter)+1)
	fmt.Println(binary.LittleEndian.Uint64(counter))
	err = local.Unlock() // not deferred: a panic must leave the lock abandoned
	if err != nil {
		log.Fatal(err)
	}
	// Output: 1
}
