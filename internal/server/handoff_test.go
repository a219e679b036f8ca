package server_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// A released key goes to its waiters in order, even if the holder asks for it again at once.
func TestHeldKeyOrder(t *testing.T) {
	db := openWith(t, nil)
	clients := make([]*conn, 30)
	dial(t, db.MemcacheAddr()).ask(t, "set k 0 0 1\r\n0\r\n", "STORED\r\n")
	for i := range clients {
		clients[i] = dial(t, db.MemcacheAddr())
		clients[i].ask(t, fmt.Sprintf("begin\r\nincr k 1\r\nprepare t%d\r\n", i), "OK\r\nQUEUED\r\n")
	}
	for i, c := range clients {
		c.expect(t, fmt.Sprintf("%d\r\nPREPARED", i+1))
		c.send(t, fmt.Sprintf("commit t%d\r\nbegin\r\nincr k 1\r\nprepare again%[1]d\r\n", i))
	}
}

// BenchmarkHeldKey measures durable prepare and commit cycles on one key.
func BenchmarkHeldKey(b *testing.B) {
	for _, clients := range []int{1, 1000} {
		b.Run(fmt.Sprint(clients, "clients"), func(b *testing.B) {
			db := openWith(b, nil)
			conns := make([]*conn, clients)
			for i := range conns {
				conns[i] = dial(b, db.MemcacheAddr())
			}
			var cycles atomic.Int64
			var running sync.WaitGroup
			b.ResetTimer()
			for _, c := range conns {
				until := func(request, last string) bool {
					c.extend()
					c.Write([]byte(request))
					for {
						line, err := readLine(c.in)
						if err != nil || strings.Contains(line, "ERROR") {
							b.Errorf("got %q (%v)", line, err)
							return false
						}
						if strings.HasPrefix(line, last) {
							return true
						}
					}
				}
				running.Go(func() {
					for n := cycles.Add(1); n <= int64(b.N); n = cycles.Add(1) {
						if !until(fmt.Sprintf("begin\r\n%sprepare t%d\r\n", setOf("k", 1), n), "PREPARED") ||
							!until(fmt.Sprintf("commit t%d\r\n", n), "COMMITTED") {
							return
						}
					}
				})
			}
			running.Wait()
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "cycles/s")
		})
	}
}
