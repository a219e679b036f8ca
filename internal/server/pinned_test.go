package server_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"weensydb"

	"weensydb/internal/testutil"
)

// largeValues are of one letter each, and no two are as long: a mixture of two would show.
var largeValues = []string{
	strings.Repeat("a", 20_000), strings.Repeat("b", 40_000), strings.Repeat("c", 40_000+1),
	strings.Repeat("d", 100_000), strings.Repeat("e", 250_000), strings.Repeat("f", 300_000),
}

// TestLargeValues: large values come whole, to clients that read fast or slowly, while others
// write over them.
func TestLargeValues(t *testing.T) {
	const keys, readers, writers = 4, 6, 2
	seed := newSeed(t)
	rounds := testutil.Size(20, 100, 300)
	for _, cache := range []bool{true, false} {
		t.Run(fmt.Sprintf("cache=%v", cache), func(t *testing.T) {
			db := openWith(t, func(c *weensydb.Config) {
				if c.Cache = cache; cache {
					c.Dir = ""
				}
			})
			first := dial(t, db.MemcacheAddr())
			for i := range keys {
				if err := writeLarge(first, fmt.Sprint("key", i), rand.New(rand.NewPCG(seed, 0))); err != nil {
					t.Fatal(err)
				}
			}
			var conns []*conn
			for range readers + writers {
				conns = append(conns, dial(t, db.MemcacheAddr()))
			}
			testutil.Must(t, testutil.Concurrently(len(conns), func(i int) (err error) {
				r := rand.New(rand.NewPCG(seed, uint64(i)))
				work := readLarge
				if i < writers {
					work = writeLarge
				}
				for n := 0; n < rounds && err == nil; n++ {
					conns[i].extend()
					err = work(conns[i], fmt.Sprint("key", r.IntN(keys)), r)
				}
				return err
			}))
			first.send(t, "mg key0 c\r\n") // who has the value does not get it again
			token, _ := readLine(first.in)
			first.ask(t, "mg key0 v C"+strings.TrimPrefix(token, "HD c")+"\r\nmn\r\n", "HD\r\nMN\r\n")
			if err := readLarge(first, "key1", rand.New(rand.NewPCG(seed, 0))); err != nil {
				t.Error(err)
			}
		})
	}
}

func writeLarge(c *conn, key string, r *rand.Rand) error {
	value := largeValues[r.IntN(len(largeValues))]
	fmt.Fprintf(c, "set %s 0 0 %d\r\n%s\r\n", key, len(value), value)
	if line, err := readLine(c.in); line != "STORED" {
		return fmt.Errorf("set: %q (%w)", line, err)
	}
	return nil
}

// readLarge asks in one of the ways in which a value can be sent.
func readLarge(c *conn, key string, r *rand.Rand) error {
	switch r.IntN(5) {
	case 0:
		fmt.Fprintf(c, "get %s none %[1]s\r\n", key)
		return c.large("VALUE "+key+" 0 %d", "VALUE "+key+" 0 %d", "END")
	case 1:
		fmt.Fprintf(c, "mg %s k v\r\nget %[1]s\r\nmn\r\n", key)
		return c.large("VA %d k"+key, "VALUE "+key+" 0 %d", "END", "MN")
	case 2:
		fmt.Fprintf(c, "mg %s s v C99999999999\r\n", key) // nothing has this token
		return c.large("VA %d s%d")
	case 3: // some output may go out at once, some must wait
		fmt.Fprintf(c, "mn\r\nset small 0 0 1\r\n1\r\nget %s\r\n", key)
		return c.large("MN", "STORED", "VALUE "+key+" 0 %d", "END")
	}
	fmt.Fprintf(c, "gat 100 %s\r\n", key)
	return c.large("VALUE "+key+" 0 %d", "END")
}

// large reads these lines, and one of the values behind each that has a length.
func (c *conn) large(lines ...string) error {
	for _, want := range lines {
		line, err := readLine(c.in)
		if line == want {
			continue
		}
		i := slices.IndexFunc(largeValues, func(v string) bool {
			return line == strings.ReplaceAll(want, "%d", fmt.Sprint(len(v)))
		})
		if i < 0 {
			return fmt.Errorf("%.60q (%w), want %q", line, err, want)
		}
		if got, err := c.take(len(largeValues[i]) + 2); got != largeValues[i]+"\r\n" {
			return fmt.Errorf("%q is followed by something else (%w)", line, err)
		}
	}
	return nil
}
