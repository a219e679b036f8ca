package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// Each of these works in a single Table, and must not repeat without end or fail across shards.
func TestShardsAtTheirLimits(t *testing.T) {
	testutil.SoakOnly(t)
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Adjust = func(c *weensydb.Config) { c.Memory = 32 << 20 }
		c.StartSharded(2, 1)
		ctx := t.Context()
		keys, db := keyPerShard(c, "k"), dialMember(t, c.Members[1])
		step(t, "a pipeline on a leader alternates between shards", func() {
			wantReplies(t, c.Members[0], keys, strings.Repeat("set $0 0 60 1\n0\nget $1 $0\nset $1 0 60 1\n0\ndelete $1\nmn\n", 50),
				strings.Repeat("STORED\nVALUE $0 0 1\n0\nEND\nSTORED\nDELETED\nMN\n", 50))
		})
		step(t, "a transaction that crowds its channel also reads", func() {
			small, write := strings.Repeat("r", 8000), "set $1 0 0 600000\n"+strings.Repeat("w", 600_000)+"\n"
			set(t, db, keys[0], small)
			wantReplies(t, c.Members[1], keys, "begin\nget $0\n"+write+write+"commit\n",
				"OK\nQUEUED\nQUEUED\nQUEUED\nVALUE $0 0 8000\n"+small+"\nEND\nSTORED\nSTORED\nCOMMITTED\n")
			check(t, db.Exchange(ctx, keys[0], keys[1]))
			wantValue(t, db, keys[1], small)
		})
		step(t, "a prepared transaction pins a message", func() {
			taken := strings.Fields(strings.Split(pipe(t, c.Members[0].Config.Memcache[0], "send box 1\nm\ntake box 60000\n"), "\n")[1])
			ack := fmt.Sprintf("begin\nack box %s %s\n", taken[3][1:], taken[4])
			wantReplies(t, c.Members[1], keys, ack+"prepare p\nnowait\n"+ack+"prepare q\nabort p\n",
				"OK\nQUEUED\nACKED\nPREPARED\nOK\nOK\nQUEUED\nABORTED 1 SERVER_ERROR key held by a prepared transaction\nOK\n")
		})
		step(t, "an exchange of keys that change all the time", func() {
			busy, stop := context.WithCancel(ctx)
			var writers sync.WaitGroup
			defer writers.Wait()
			defer stop()
			for i := range 8 {
				writer := dialMember(t, c.Members[i%2])
				set(t, writer, keys[i%2], "0")
				writers.Go(func() {
					for busy.Err() == nil {
						writer.Increment(ctx, keys[i%2], 1)
					}
				})
			}
			for range 10 {
				check(t, db.Exchange(ctx, keys[0], keys[1]))
			}
		})
		step(t, "a full shard takes empty slots", func() {
			for i, size := 0, 512<<10; size > 100_000; i++ {
				if err := db.Set(ctx, fmt.Sprint("services/", i), make([]byte, size)); errors.Is(err, client.ErrNoMemory) {
					size /= 2
				} else {
					check(t, err)
				}
			}
			check(t, errors.Join(db.Delete(ctx, keys[0]), db.Delete(ctx, keys[1])))
			c.RemoveShard(1)
		})
	})
}
