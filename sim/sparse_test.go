package sim

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestSparseEqualsASlice(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		var s sparse
		var want []byte
		for range 10 {
			at := r.IntN(len(want) + 5)
			data := bytes.Repeat([]byte{byte(r.IntN(2))}, r.IntN(10))
			s.put(int64(at), data)
			want = append(want, make([]byte, max(0, at+len(data)-len(want)))...)
			copy(want[at:], data)

			from, got := r.IntN(len(want)+5), bytes.Repeat([]byte{9}, 100)
			got = got[:s.read(got, int64(from))]
			rest := want[min(from, len(want)):]
			clone := s.clone()
			if !bytes.Equal(got, rest[:min(100, len(rest))]) || !bytes.Equal(clone.bytes(), want) {
				t.Fatalf("the content is %v, and from %d on %v; want %v", clone.bytes(), from, got, want)
			}
		}
	}
}
