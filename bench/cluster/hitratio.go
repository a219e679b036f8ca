//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/quantity"
	"weensydb/internal/clients/load"
)

// The phases of -hitratio, in windows. A window has a twentieth as many requests as items would
// fill the memory.
const (
	windowsPerMemory = 20
	warmWindows      = 4 * windowsPerMemory
	steadyWindows    = 2 * windowsPerMemory
	laterWindows     = 4 * windowsPerMemory // after the kill
)

const (
	keysPerGet = 100
	allowedGap = 2.0 // percentage points below the cache
)

// A window is the outcome of consecutive requests.
type window struct {
	hits  float64 // percent
	start time.Time
}

// measureHitRatio sends the same Zipf load to a cache and to a cluster that evicts, and kills the
// cluster's leader in the middle.
func (b *benchmark) measureHitRatio(ctx context.Context) error {
	memory, err := quantity.Size(b.programs.Memory)
	if err != nil {
		return fmt.Errorf("-memory: %w", err)
	}
	fit := int(memory) / (keySize + b.data.size)
	perWindow := fit / windowsPerMemory
	if b.quick {
		perWindow = 1
	}
	draw := rival.Zipf(rand.New(rand.NewPCG(1, 0)), 4*fit)
	keys := make([]uint64, (warmWindows+steadyWindows+laterWindows)*perWindow)
	for i := range keys {
		keys[i] = draw()
	}
	stream := slices.Collect(slices.Chunk(keys, perWindow))
	cache, err := b.playToCache(stream)
	if err != nil {
		return fmt.Errorf("cache: %w", err)
	}
	cluster, killed, err := b.playToCluster(ctx, stream)
	if err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	fmt.Fprintf(b.out, "\n%s keys with Zipf popularity; a miss sets %d bytes; `--memory %s`; windows of %s requests.\n",
		load.Number(float64(4*fit), 0), b.data.size, b.programs.Memory, load.Number(float64(perWindow), 0))
	b.printHitRatios(cache, cluster)
	b.printReturn(cache, cluster, killed, perWindow)
	return nil
}

func (b *benchmark) playToCache(stream [][]uint64) ([]window, error) {
	fmt.Fprintln(b.progress, "measuring the cache")
	s, err := b.programs.Weensy("cache", "--cache").Start(b.dir, rival.StartTimeout)
	if err != nil {
		return nil, err
	}
	defer s.End(syscall.SIGKILL)
	c, err := rival.Connect(s, time.Hour, appendKey)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return b.play(c, stream)
}

// playToCluster also returns when the leader was killed. It stays down.
func (b *benchmark) playToCluster(ctx context.Context, stream [][]uint64) (_ []window, killed time.Time, err error) {
	fmt.Fprintln(b.progress, "measuring the cluster")
	c := b.newWeensy(b.programs.Memory)
	defer c.stop(&err)
	if err := c.create(ctx); err != nil {
		return nil, killed, err
	}
	if _, err := c.admin(ctx, "evict", "any"); err != nil {
		return nil, killed, err
	}
	leader, err := c.leader(ctx)
	if err != nil {
		return nil, killed, err
	}
	before, err := b.playToNode(ctx, leader, stream[:warmWindows+steadyWindows])
	if err != nil {
		return nil, killed, err
	}
	fmt.Fprintln(b.progress, "killing the leader")
	killed = time.Now()
	leader.End(syscall.SIGKILL)
	after, err := b.playToNode(ctx, c.follower(leader), stream[warmWindows+steadyWindows:])
	return append(before, after...), killed, err
}

// playToNode plays a stream once the node has answered a read of a key outside the stream.
func (b *benchmark) playToNode(ctx context.Context, n *node, stream [][]uint64) ([]window, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	for giveUp := time.Now().Add(patience); ; {
		conn, err := net.Dial("tcp", n.client)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		c := rival.NewClient(conn, appendKey)
		_, err = c.Get([]uint64{1 << 40}, nil, nil)
		if err == nil {
			return b.play(c, stream)
		}
		conn.Close()
		if time.Now().After(giveUp) || !chans.Sleep(ctx, 10*time.Millisecond) {
			return nil, err
		}
	}
}

func appendKey(b []byte, n uint64) []byte { return append(b, key(int(n))...) }

// play reads the keys of each window, and stores those that are missing. A rejected set is an error.
func (b *benchmark) play(c *rival.Client[uint64], stream [][]uint64) (windows []window, err error) {
	value := make([]byte, b.data.size)
	var missing []uint64
	for _, keys := range stream {
		hits, start := 0, time.Now()
		for part := range slices.Chunk(keys, keysPerGet) {
			if missing, err = c.Get(part, missing[:0], nil); err != nil {
				return nil, err
			}
			hits += len(part) - len(missing)
			rejected, err := c.Set(missing, func(uint64) []byte { return value })
			if err != nil {
				return nil, err
			}
			if len(rejected) > 0 {
				return nil, fmt.Errorf("%d sets were rejected for lack of memory", len(rejected))
			}
		}
		windows = append(windows, window{hits: 100 * float64(hits) / float64(len(keys)), start: start})
	}
	return windows, nil
}

func meanHits(windows []window) (mean float64) {
	for _, w := range windows {
		mean += w.hits / float64(len(windows))
	}
	return mean
}

func (b *benchmark) printHitRatios(cache, cluster []window) {
	const kill = warmWindows + steadyWindows
	worst := kill
	for i := kill; i < len(cache); i++ {
		if cache[i].hits-cluster[i].hits > cache[worst].hits-cluster[worst].hits {
			worst = i
		}
	}
	b.printHead("Hits, %", "`--cache`", "Cluster with `--evict any`", "Difference")
	for _, phase := range []struct {
		name     string
		from, to int
	}{
		{"before the kill", warmWindows, kill},
		{"first window after it", kill, kill + 1},
		{"worst window after it", worst, worst + 1},
		{"at the end", len(cache) - steadyWindows, len(cache)},
	} {
		theirs, ours := meanHits(cache[phase.from:phase.to]), meanHits(cluster[phase.from:phase.to])
		b.printRow(phase.name, load.Number(theirs, 2), load.Number(ours, 2), fmt.Sprintf("%+.2f", ours-theirs))
	}
}

// printReturn prints from which window on the cluster stays close to the cache.
func (b *benchmark) printReturn(cache, cluster []window, killed time.Time, perWindow int) {
	const kill = warmWindows + steadyWindows
	first := len(cache)
	for first > kill && cache[first-1].hits-cluster[first-1].hits <= allowedGap {
		first--
	}
	if first == len(cache) {
		fmt.Fprintf(b.out, "\nThe cluster ends more than %v points below the cache.\n", allowedGap)
		return
	}
	fmt.Fprintf(b.out, "\nThe cluster answers again %.1f s after the kill. After %s requests, or %.1f s, every window is within %v points of the cache.\n",
		cluster[kill].start.Sub(killed).Seconds(), load.Number(float64((first-kill)*perWindow), 0), cluster[first].start.Sub(killed).Seconds(), allowedGap)
}
