package embedded

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"weensydb"
)

// lockClient has a connection of its own.
type lockClient struct {
	net.Conn
	in *bufio.Reader
}

func dialLocks(b *testing.B, db *weensydb.DB) *lockClient {
	c, err := net.Dial("tcp", db.WeensyAddr())
	must(b, err)
	b.Cleanup(func() { c.Close() })
	return &lockClient{c, bufio.NewReader(c)}
}

// cycle takes the lock and gives it back.
func (c *lockClient) cycle(name string) error {
	fmt.Fprintf(c, "lock %s 60000 60000\r\n", name)
	var fence uint64
	if _, err := fmt.Fscanf(c.in, "LOCKED %d 60000 %d\r\n", &fence, new(int)); err != nil {
		return err
	}
	fmt.Fprintf(c, "unlock %s %d\r\n", name, fence)
	if line, err := c.in.ReadString('\n'); line != "UNLOCKED\r\n" {
		return fmt.Errorf("%q: %w", line, err)
	}
	return nil
}

// BenchmarkLockCycle is 64 clients that take a lock and give it back, each of them
// synced: locks of their own, and eight of which each has eight clients.
func BenchmarkLockCycle(b *testing.B) {
	const clients = 64
	for name, locks := range map[string]int{"own": clients, "shared": clients / 8} {
		b.Run(name, func(b *testing.B) {
			db := openEmbedded(b, weensydb.Config{Weensy: []string{"127.0.0.1:0"}})
			var took [clients][]time.Duration
			var all sync.WaitGroup
			begin := make(chan struct{})
			for i := range clients {
				c := dialLocks(b, db)
				all.Go(func() {
					<-begin
					for n := i; n < b.N; n += clients {
						start := time.Now()
						if err := c.cycle(fmt.Sprint("lock", i%locks)); err != nil {
							b.Error(err)
							return
						}
						took[i] = append(took[i], time.Since(start))
					}
				})
			}
			b.ResetTimer()
			close(begin)
			all.Wait()
			b.StopTimer()
			each := slices.Sorted(slices.Values(slices.Concat(took[:]...)))
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "cycles/s")
			b.ReportMetric(float64(each[len(each)*99/100].Microseconds())/1000, "p99-ms")
		})
	}
}
