package keyset

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestModel compares a Set with a sorted slice, with keys that are prefixes of each other and keys of the largest size.
func TestModel(t *testing.T) {
	for seed := range uint64(6) {
		r := rand.New(rand.NewPCG(seed, testutil.Seed(t)))
		stem := strings.Repeat("a", []int{0, 3, 240}[seed%3])
		draw := func() string {
			b := []byte(stem[:len(stem)*r.IntN(2)])
			for range 1 + r.IntN(6) {
				b = append(b, "\x00ab\xff"[r.IntN(4)])
			}
			if r.IntN(20) == 0 {
				b = append(b, strings.Repeat("z", maxKey-len(b))...)
			}
			return string(b)
		}
		s := New(Span{"", strings.Repeat("\xff", maxKey+1)})
		var model []string
		for step := range 9000 {
			key := draw()
			i, found := slices.BinarySearch(model, key)
			if adds := r.IntN(10) < []int{9, 0, 6}[step/3000]; adds {
				s.Add([]byte(key))
				if !found {
					model = slices.Insert(model, i, key)
				}
			} else {
				s.Remove([]byte(key))
				if found {
					model = slices.Delete(model, i, i+1)
				}
			}
			if r.IntN(2000) == 0 && s.leaves.last() != (slot{}) {
				s.Cut(r.IntN(2) == 0)
			}
			if step%30 != 0 {
				continue
			}
			span, n := Span{draw(), draw()}, 1+r.IntN(300)
			if max(span.Low, s.Low) >= min(span.High, s.High) {
				span, n = s.Span, 1<<20
			}
			checkRead(t, s, model, span, n, r.IntN(2) == 0)
			filter, padded := span.Filter(), []byte(key + "\xff\x00ab\xff\x00ab")[:len(key)]
			if filter.Has(padded) != span.Has(padded) {
				t.Fatalf("the filter of %q is wrong about %q", span, key)
			}
		}
	}
}

func checkRead(t *testing.T, s *Set, model []string, span Span, n int, reverse bool) {
	t.Helper()
	low, _ := slices.BinarySearch(model, max(span.Low, s.Low))
	high, _ := slices.BinarySearch(model, min(span.High, s.High))
	want := slices.Clone(model[low:high])
	if reverse {
		slices.Reverse(want)
	}
	want = want[:min(n, len(want))]
	var got Keys
	s.Read(&got, span, n, reverse)
	if !slices.EqualFunc(got.List, want, func(e Extent, key string) bool { return string(got.Data[e.Start:e.End]) == key }) {
		t.Fatalf("%q, reverse %v: got %d keys that differ from the %d wanted", span, reverse, len(got.List), len(want))
	}
}

func TestManyKeys(t *testing.T) {
	s, r := New(Span{"1", "8"}), rand.New(rand.NewPCG(1, testutil.Seed(t)))
	var keys [][]byte
	var model []string
	for range 30_000 { // enough for several groups
		key := strconv.Itoa(r.Int())
		keys, model = append(keys, []byte(key)), append(model, key)
	}
	s.AddAll(keys)
	slices.Sort(model)
	for len(model) > 0 {
		checkRead(t, s, model, s.Span, len(model), r.IntN(2) == 0)
		from := r.IntN(len(model))
		to := min(from+3000, len(model))
		for _, key := range model[from:to] {
			s.Remove([]byte(key))
		}
		model = slices.Delete(model, from, to)
	}
}

func TestRemovalFreesTheLeaves(t *testing.T) {
	s := New(Span{"", "z"})
	empty := s.Bytes()
	key := func(i int) []byte { return []byte{'k', byte(i * 7), byte(i >> 8), 'x'} }
	for i := range 20_000 {
		s.Add(key(i))
	}
	if s.Bytes() > 20_000*10 {
		t.Errorf("%d bytes for 20,000 short keys", s.Bytes())
	}
	for i := range 20_000 {
		s.Remove(key(i))
	}
	if s.Bytes() != empty {
		t.Errorf("%d bytes remain, and an empty Set has %d", s.Bytes(), empty)
	}
}
