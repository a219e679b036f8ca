package server

import (
	"bytes"
	"fmt"
	"sync/atomic"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/storage/store"
)

const (
	prefixDelimiter = ":"
	maxPrefixes     = 1024 // further prefixes are not counted
	prefixesPerStep = 10
)

// detail counts operations by key prefix, for "stats detail".
type detail struct {
	on      atomic.Bool
	dropped atomic.Uint64 // operations on prefixes beyond maxPrefixes

	mu       lockcheck.Mutex
	index    map[string]int // into prefixes
	prefixes []prefixCounts // in the order of first use
}

type prefixCounts struct {
	prefix                    string
	gets, hits, sets, deletes uint64
}

func (d *detail) add(req *store.Request, status store.Status) {
	prefix, _, found := bytes.Cut(req.Key, []byte(prefixDelimiter))
	var n prefixCounts
	switch {
	case req.Op == store.Get:
		n.gets = 1
		if status == store.OK {
			n.hits = 1
		}
	case req.Op.Properties().Stores:
		n.sets = 1
	case req.Op == store.Delete:
		n.deletes = 1
	default:
		return
	}
	if !found {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.findLocked(prefix)
	if p == nil {
		d.dropped.Add(1)
		return
	}
	p.gets, p.hits, p.sets, p.deletes = p.gets+n.gets, p.hits+n.hits, p.sets+n.sets, p.deletes+n.deletes
}

// findLocked returns the counts of a prefix. It returns nil for a new one if the table is full.
func (d *detail) findLocked(prefix []byte) *prefixCounts {
	if i, ok := d.index[string(prefix)]; ok {
		return &d.prefixes[i]
	}
	i := len(d.prefixes)
	if i == maxPrefixes {
		return nil
	}
	if d.index == nil {
		d.index = map[string]int{}
	}
	d.prefixes = append(d.prefixes, prefixCounts{prefix: string(prefix)})
	d.index[d.prefixes[i].prefix] = i
	return &d.prefixes[i]
}

func (d *detail) clear() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.index, d.prefixes = nil, nil
}

// some fills found with the prefixes from start on, and returns their number.
func (d *detail) some(start int, found []prefixCounts) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return copy(found, d.prefixes[min(start, len(d.prefixes)):])
}

// detailStats answers "stats detail".
func (s *Session) detailStats() {
	s.req.NextKey()
	switch word := string(s.req.Key); word {
	case "on", "off":
		s.env.stats.detail.on.Store(word == "on")
		s.meter.followDetail()
		s.line("OK")
	case "dump":
		s.start(new(prefixList))
	default:
		s.line("CLIENT_ERROR usage: stats detail on|off|dump")
	}
}

// A prefixList lists the counts of all prefixes.
type prefixList struct {
	basicActivity
	next int
}

func (l *prefixList) step(s *Session) {
	var found [prefixesPerStep]prefixCounts
	n := s.env.stats.detail.some(l.next, found[:])
	for _, p := range found[:n] {
		s.rows().put("PREFIX", escapeIfUnsafe(p.prefix), fmt.Sprintf("get %d hit %d set %d del %d", p.gets, p.hits, p.sets, p.deletes))
	}
	l.next += n
	if n < len(found) {
		s.endListing()
	}
}
