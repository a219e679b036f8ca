package server_test

import (
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

var stormTime = flag.Duration("storm", 0, "how long the storm of transactions lasts; then the slowest client must have half of its share")

// Storms of transactions: clients whose sets of keys cross, each in an order of its
// own. Nothing may deadlock, nobody may starve, and each transaction sees one instant.
const (
	crossingClients = 64
	crossingKeys    = 200
	crossingMost    = 100 // keys of a transaction
)

// errTwoInstants is a transaction that has read a key twice, and two values.
var errTwoInstants = errors.New("a transaction has seen two instants")

// A crossing is a transaction of a storm: it reads its first key, exchanges the others
// by pairs, and reads the first once more.
type crossing []int

func newCrossing(rng *rand.Rand) crossing { return rng.Perm(crossingKeys)[:1+rng.IntN(crossingMost)] }

func (keys crossing) encode() string {
	var text strings.Builder
	read := fmt.Sprintf("get %s\r\n", stormKey(keys[0]))
	text.WriteString("begin\r\n" + read)
	for i := 1; i+1 < len(keys); i += 2 {
		fmt.Fprintf(&text, "exch %s %s\r\n", stormKey(keys[i]), stormKey(keys[i+1]))
	}
	text.WriteString(read + "commit\r\n")
	return text.String()
}

// perform sends the transaction and reads all that it is answered.
func (keys crossing) perform(c *conn) error {
	c.extend()
	if _, err := c.Write([]byte(keys.encode())); err != nil {
		return err
	}
	exchanges := (len(keys) - 1) / 2
	queued := 1 + exchanges + 2
	lines := make([]string, queued+3+exchanges+3+1)
	for i := range lines {
		var err error
		if lines[i], err = readLine(c.in); err != nil {
			return err
		}
	}
	last := len(lines) - 1
	if !strings.HasPrefix(lines[last], "COMMITTED") {
		return fmt.Errorf("%q for COMMITTED", lines[last])
	}
	if before, after := lines[queued+1], lines[last-2]; before != after {
		return fmt.Errorf("%w: %s was %q and %q", errTwoInstants, stormKey(keys[0]), before, after)
	}
	return nil
}

// crossingStorm lets each client make so many transactions, or as many as it can in
// the time given, and returns how many each has made.
func crossingStorm(at addresses, seed uint64, each int, lasts time.Duration) (made []int, err error) {
	made = make([]int, crossingClients)
	end := time.Now().Add(lasts)
	return made, testutil.Concurrently(crossingClients, func(client int) error {
		addr, _ := at.of(client)
		c, err := connect(addr)
		if err != nil {
			return err
		}
		defer c.Close()
		rng := rand.New(rand.NewPCG(seed, uint64(client)))
		for ; made[client] < each && (lasts == 0 || time.Now().Before(end)); made[client]++ {
			if err := newCrossing(rng).perform(c); err != nil {
				return err
			}
		}
		return nil
	})
}

func TestTransactionStorm(t *testing.T) {
	each := testutil.Size(5, 40, 40)
	if *stormTime > 0 {
		each = math.MaxInt
	}
	for _, durability := range []weensydb.Durability{weensydb.DurabilityAlways, weensydb.DurabilityNone} {
		t.Run(string(durability), func(t *testing.T) {
			db := openWith(t, func(c *weensydb.Config) { c.Durability = durability })
			defer watchdog(*stormTime)()
			c := dial(t, db.MemcacheAddr())
			before, err := fill(c, crossingKeys)
			if err != nil {
				t.Fatal(err)
			}
			made, err := crossingStorm(addresses{db.WeensyAddr(), db.MemcacheAddr()}, newSeed(t), each, *stormTime)
			if err != nil {
				t.Fatal(err)
			}
			c.extend()
			after, err := collect(c, crossingKeys)
			if slices.Sort(after); err != nil || !slices.Equal(before, after) {
				t.Errorf("%v: %q became %q (%v)", errLostOrDoubled, before, after, err)
			}
			total := 0
			for _, n := range made {
				total += n
			}
			share := float64(slices.Min(made)*crossingClients) / float64(total)
			t.Logf("%d transactions; the slowest client made %d, %.2f of its fair share", total, slices.Min(made), share)
			if share < 0.5 {
				t.Errorf("a client has starved")
			}
		})
	}
}

func TestBrokenTransactionIsCaughtByStorm(t *testing.T) {
	at := serveTorn(t, store.Transact)
	c := dial(t, at.memcache)
	if _, err := fill(c, crossingKeys); err != nil {
		t.Fatal(err)
	}
	expectCaught(t, errTwoInstants, func(seed uint64) error {
		_, err := crossingStorm(at, seed, 5, 0)
		return err
	})
}
