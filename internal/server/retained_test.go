package server_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

// TestIdleKeepsNothing: a connection that idles does not keep alive what its last request
// was about, which nobody counts any more.
func TestIdleKeepsNothing(t *testing.T) {
	testutil.SoakOnly(t)
	const size, clients = 900_000, 12
	value := strings.Repeat("x", size)
	set := fmt.Sprintf("set k 0 0 %d\r\n%s\r\n", size, value)
	send := fmt.Sprintf("send a %d\r\n%s\r\n", size, value)
	for _, test := range []struct{ name, request, others, last string }{
		{"set", set, "", "STORED"},
		{"get", "get k\r\n", "", "END"},
		{"transaction", "begin\r\n" + set + "get k\r\ncommit\r\n", "", "COMMITTED"},
		{"incomplete request behind a set", set + "get", "", "STORED"},
		{"failed transaction", "begin\r\nbad\r\n" + set, "", "QUEUED"},
		{"message", send + "recv a\r\n", "", "x"},
		{"awaited message", "recv a 100000\r\n", send, "x"},
	} {
		t.Run(test.name, func(t *testing.T) {
			db := openWith(t, func(c *weensydb.Config) {
				c.Memory = 256 << 20
				c.RequestTimeout = time.Hour // closing the connections would free the memory too
			})
			other := dial(t, db.MemcacheAddr())
			other.ask(t, set, "STORED\r\n")
			before := testutil.LiveHeap()
			for range clients {
				c := dial(t, db.MemcacheAddr())
				c.send(t, test.request)
				other.send(t, test.others)
				for line := ""; !strings.HasPrefix(line, test.last); {
					var err error
					if line, err = readLine(c.in); err != nil {
						t.Fatal(err)
					}
				}
				runtime.GC() // so that buffers are not used again
				runtime.GC()
			}
			testutil.Retry(t, func() error {
				if grown := testutil.LiveHeap() - before; grown > clients*size/4 {
					return fmt.Errorf("%d idle clients keep %d bytes", clients, grown)
				}
				return nil
			})
		})
	}
}
