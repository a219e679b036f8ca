package kv

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/go-units"

	"weensydb/internal/cli/listing"
)

const (
	maxCounted = 1 << 16 // prefixes that a summary holds
	maxListed  = 1000    // prefixes that it prints
)

// A keyCount is the size of a set of items.
type keyCount struct {
	Keys  int64 `json:"keys"`
	Bytes int64 `json:"bytes"`
}

func (c *keyCount) add(more keyCount) {
	c.Keys += more.Keys
	c.Bytes += more.Bytes
}

// A branch counts the keys with one prefix.
type branch struct {
	prefix string
	keyCount
}

// A summary adds up keys by the segment that follows a common prefix. When it is full, it merges the
// smaller half of its branches, so a large prefix is found even if it comes late in the listing.
type summary struct {
	prefix, delimiters string

	branches []branch
	index    map[string]int // into branches

	leaves, others, total keyCount
	maxError              int64 // the most bytes that merging can have taken from one prefix
}

func newSummary(prefix, delimiters string) *summary {
	return &summary{prefix: prefix, delimiters: delimiters, index: map[string]int{}}
}

func (s *summary) add(key string, size int64) {
	s.total.add(keyCount{1, size})
	s.countOf(key).add(keyCount{1, size})
}

// countOf returns the count that key belongs to, and adds a branch if necessary.
func (s *summary) countOf(key string) *keyCount {
	end := strings.IndexAny(key[len(s.prefix):], s.delimiters)
	if end < 0 {
		return &s.leaves
	}
	prefix := key[:len(s.prefix)+end+1]
	i, found := s.index[prefix]
	if !found {
		if len(s.branches) == maxCounted {
			s.maxError += s.keepLargest(maxCounted / 2)
		}
		i = len(s.branches)
		s.index[prefix] = i
		s.branches = append(s.branches, branch{prefix: prefix})
	}
	return &s.branches[i].keyCount
}

// keepLargest sorts the branches, and merges all but n of them into others.
func (s *summary) keepLargest(n int) (largestMerged int64) {
	slices.SortFunc(s.branches, func(a, b branch) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), strings.Compare(a.prefix, b.prefix))
	})
	clear(s.index)
	for i, b := range s.branches {
		if i < n {
			s.index[b.prefix] = i
		} else {
			s.others.add(b.keyCount)
			largestMerged = max(largestMerged, b.Bytes)
		}
	}
	s.branches = s.branches[:len(s.index)]
	return largestMerged
}

// rows returns the result, largest first. Every key is in one row.
func (s *summary) rows() (rows []summaryRow) {
	s.keepLargest(maxListed)
	for _, b := range s.branches {
		name := listing.KeyOf(b.prefix)
		rows = append(rows, summaryRow{Kind: prefixRow, Text: name.Text, Base64: name.Base64, keyCount: b.keyCount})
	}
	rows = append(rows, s.leaves.row(leavesRow), s.others.row(othersRow))
	slices.SortStableFunc(rows, func(a, b summaryRow) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return slices.DeleteFunc(rows, func(r summaryRow) bool { return r.Keys == 0 })
}

// Kinds of a summaryRow.
const (
	prefixRow = "prefix"
	leavesRow = "no_delimiter"
	othersRow = "other_prefixes"
	totalRow  = "total"
)

const rowFormat = "%10s %10v  %s"

type summaryRow struct {
	Kind   string  `json:"kind"`
	Text   *string `json:"prefix,omitempty"`
	Base64 []byte  `json:"prefix_base64,omitempty"`
	keyCount
}

func (c keyCount) row(kind string) summaryRow { return summaryRow{Kind: kind, keyCount: c} }

func (r summaryRow) String() string {
	label := "(" + strings.ReplaceAll(r.Kind, "_", " ") + ")"
	if r.Kind == prefixRow {
		label = listing.Key{Text: r.Text, Base64: r.Base64}.String()
	}
	return fmt.Sprintf(rowFormat, sizeText(r.Bytes), r.Keys, label)
}

func sizeText(n int64) string { return units.BytesSize(float64(n)) }
