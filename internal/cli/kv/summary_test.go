package kv

import (
	"fmt"
	"testing"
)

func TestSummaryFindsLargePrefixesInBoundedMemory(t *testing.T) {
	const unique = 2 * maxCounted
	s := newSummary("app:", ":/")
	s.add("app:late/first", 1)
	for i := range unique {
		s.add(fmt.Sprintf("app:%d:name", i), 50)
		if i%100 == 0 {
			s.add("app:steady:x", 100)
		}
		if len(s.index) > maxCounted || len(s.branches) > maxCounted {
			t.Fatalf("it holds %d prefixes", len(s.branches))
		}
	}
	s.add("app:late/second", 1e9)
	rows := s.rows()
	var sum keyCount
	for _, r := range rows {
		sum.add(r.keyCount)
	}
	if len(rows) != maxListed+1 || sum != s.total {
		t.Errorf("%d rows add up to %+v, want %+v", len(rows), sum, s.total)
	}
	late, others, steady := rows[0], rows[1], rows[2]
	if *late.Text != "app:late/" || late.Bytes+s.maxError < 1e9+1 {
		t.Errorf("the first row is %v, with an error of at most %d bytes", late, s.maxError)
	}
	if others.Kind != othersRow || steady.Keys != unique/100+1 {
		t.Errorf("the next rows are %v and %v", others, steady)
	}
}
