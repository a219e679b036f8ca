//go:build integration

package simulated

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"weensydb/internal/base/chans"
)

// A bulkUser sends long pipelines of quiet increments and large values for all shards, and then reads all its counters
// with one request.
type bulkUser struct {
	*proxyRun
	rng      *rand.Rand
	sidecar  *sidecar
	keys     []string
	counters []counterBounds
}

func (r *proxyRun) newBulkUser(p *sidecar) *bulkUser {
	u := &bulkUser{proxyRun: r, rng: fork(r.rng), sidecar: p, counters: make([]counterBounds, 8)}
	for i := range u.counters {
		u.keys = append(u.keys, fmt.Sprint("bulk", i))
	}
	r.fillWith(p.address, "bulk", len(u.keys), func() string { return "0" })
	return u
}

func (u *bulkUser) run(ctx context.Context) {
	for ctx.Err() == nil {
		u.round(pick(u.rng, 0, 5, 100))
		if !u.busy() {
			chans.Sleep(ctx, upTo(u.rng, thinkTime))
		}
	}
}

func (u *bulkUser) round(writes int) {
	var requests strings.Builder
	increments := make([]uint64, len(u.keys))
	for range writes {
		i := u.rng.IntN(len(u.keys))
		if u.rng.IntN(30) == 0 {
			requests.WriteString(quietSet(u.keys[i]+"large", strings.Repeat("v", 10_000)))
		}
		fmt.Fprintf(&requests, "incr %s 1 noreply\n", u.keys[i])
		increments[i]++
		u.counters[i].most++
	}
	fmt.Fprintln(&requests, pick(u.rng, "get", "gat 0"), strings.Join(u.keys, " "))
	conn := u.connect(u.sidecar)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(longTimeout))
	conn.send(requests.String())
	if _, err := conn.replies.Peek(1); err != nil {
		u.judge("bulk", "a pipeline", err, false)
		return
	}
	for i, key := range u.keys {
		if line := conn.line(); !strings.HasPrefix(line, "VALUE "+key+" ") {
			u.t.Errorf("%v: an outage reads as a miss of %s: got %q", u.now(), key, line)
			return
		}
		u.counters[i].least += increments[i]
		if err := u.counters[i].observe(conn.line()); err != nil {
			u.t.Errorf("%v: %s: %v", u.now(), key, err)
		}
	}
	u.wantLine(conn, "END")
}
