package sparse

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestSparseEqualsASlice(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		var s Content
		var want []byte
		for range 10 {
			at := r.IntN(len(want) + 5)
			data := bytes.Repeat([]byte{byte(r.IntN(2))}, r.IntN(10))
			s.Put(int64(at), data)
			want = append(want, make([]byte, max(0, at+len(data)-len(want)))...)
			copy(want[at:], data)

			from, got := r.IntN(len(want)+5), bytes.Repeat([]byte{9}, 100)
			got = got[:s.Read(got, int64(from))]
			rest := want[min(from, len(want)):]
			clone := s.Clone()
			if !bytes.Equal(got, rest[:min(100, len(rest))]) || !bytes.Equal(clone.Bytes(), want) {
				t.Fatalf("the content is %v, and from %d on %v; want %v", clone.Bytes(), from, got, want)
			}
		}
	}
}
