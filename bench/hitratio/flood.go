//go:build linux

package main

import (
	"fmt"
	"io"
	"os"
	"strconv"

	"weensydb/bench/rival"
)

const (
	floodName   = "flood of sessions"
	sessionSize = 1000 // bytes
	floodLength = 3    // turnovers
)

// floodAll writes a table of how many new sessions each server keeps until their first read.
func (t *tournament) floodAll(w io.Writer) error {
	p := t.programs
	p.Memory = strconv.Itoa(*memory << 20)
	durable := p.Weensy(fmt.Sprintf("weensydb --memory %dM --evict any", *memory), "--evict", "any")
	fmt.Fprint(w, floodName)
	for turnover := range floodLength {
		fmt.Fprintf(w, "\tturnover %d", turnover+1)
	}
	for _, r := range append(sameLimit(t.programs, *memory), durable) {
		survived, err := t.flood(r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.Name, err)
		}
		fmt.Fprint(w, "\n", r.Name)
		for _, ratio := range survived {
			fmt.Fprintf(w, "\t%.2f", 100*ratio)
		}
	}
	fmt.Fprint(w, "\n\n")
	return nil
}

// flood fills a server with sessions that are read twice and abandoned. It then writes new ones, and
// first reads each a third of a turnover later. A turnover is as many sessions as the server holds.
// The result is the hit ratio of those reads in each turnover.
func (t *tournament) flood(r rival.Rival) (survived [floodLength]float64, err error) {
	dir, err := os.MkdirTemp(t.dir, "data")
	if err != nil {
		return survived, err
	}
	s, err := start(r, dir)
	if err != nil {
		return survived, err
	}
	defer s.stop()
	next := 0
	for ; next < 2*(*memory<<20)/sessionSize; next += batch {
		if _, err := s.writeAndRead(next, next, next); err != nil {
			return survived, err
		}
	}
	held, err := s.Items()
	if err != nil {
		return survived, err
	}
	first, delay := next, held/3
	for turnover := range survived {
		reads, misses := 0, 0
		for ; next < first+(turnover+1)*held; next += batch {
			var due []int
			if next-delay >= first {
				due = append(due, next-delay)
			}
			n, err := s.writeAndRead(next, due...)
			if err != nil {
				return survived, err
			}
			reads, misses = reads+len(due)*batch, misses+n
		}
		survived[turnover] = 1 - float64(misses)/float64(reads)
	}
	return survived, nil
}

// writeAndRead stores a batch of sessions and reads others. Each batch is given by its first key.
func (s *server) writeAndRead(write int, read ...int) (misses int, err error) {
	rejected, err := s.client.Set(batchFrom(write), func(uint64) []byte { return filler[:sessionSize] })
	if err != nil {
		return 0, err
	}
	if len(rejected) > 0 {
		return 0, fmt.Errorf("%d sets were rejected", len(rejected))
	}
	for _, first := range read {
		missing, err := s.client.Get(batchFrom(first), nil, nil)
		if err != nil {
			return 0, err
		}
		misses += len(missing)
	}
	return misses, nil
}

func batchFrom(first int) []uint64 {
	keys := make([]uint64, batch)
	for i := range keys {
		keys[i] = uint64(first + i)
	}
	return keys
}
