package load

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"testing"
)

// TestZipf compares how often ranks are drawn with their exact probabilities.
func TestZipf(t *testing.T) {
	const n, draws = 1000, 300_000
	for _, s := range []float64{0.5, 0.99, 1, 1.5} {
		c := testConfig()
		c.Keys, c.Zipf = n, s
		k := newKeys(&c, 0)
		count := make([]float64, n)
		for range draws {
			count[k.draw()]++
		}
		sum := 0.0
		for rank := 1; rank <= n; rank++ {
			sum += math.Pow(float64(rank), -s)
		}
		tail := 0.0
		for _, c := range count[n/2:] {
			tail += c
		}
		wantTail := 0.0
		for rank := n/2 + 1; rank <= n; rank++ {
			wantTail += math.Pow(float64(rank), -s) / sum
		}
		for _, rank := range []int{1, 2, 3, 10} {
			near(t, fmt.Sprintf("s %v, rank %d", s, rank), count[rank-1]/draws, math.Pow(float64(rank), -s)/sum, 0.05)
		}
		near(t, fmt.Sprintf("s %v, the second half", s), tail/draws, wantTail, 0.05)
	}
}

func TestUniform(t *testing.T) {
	c := testConfig()
	c.Keys = 10
	k := newKeys(&c, 0)
	count := make([]float64, 10)
	for range 100_000 {
		count[k.draw()]++
	}
	for key, n := range count {
		near(t, fmt.Sprintf("key %d", key), n, 10_000, 0.05)
	}
}

func TestValues(t *testing.T) {
	whole := appendValue([]byte("before"), 7, 0, 1000)
	if len(whole) != len("before")+1000 || string(whole[:6]) != "before" {
		t.Fatalf("%d bytes", len(whole))
	}
	whole = whole[6:]
	for _, cut := range [][2]int{{0, 1000}, {0, 1}, {3, 17}, {64, 200}, {999, 1000}, {5, 5}} {
		part := whole[cut[0]:cut[1]]
		if same, _ := isPart(appendValue, part, 7, cut[0], nil); !same {
			t.Errorf("%v is not taken for a part", cut)
		}
		if len(part) == 0 {
			continue
		}
		part[0]++
		if same, _ := isPart(appendValue, part, 7, cut[0], nil); same {
			t.Errorf("%v is taken for a part when it is not", cut)
		}
		part[0]--
	}
	if same, _ := isPart(appendValue, whole, 8, 0, nil); same {
		t.Error("two keys have one value")
	}
	if got := string(appendKey(nil, 42, 16)); got != "k000000000000042" {
		t.Error(got)
	}
}

// TestValuesAreStable checks the bytes of a value, which a later run with --no-fill expects, and
// that a change far into a large one is found.
func TestValuesAreStable(t *testing.T) {
	const key, size = 12345, 10_003
	var want []byte
	for at := uint64(0); at < size; at += 8 {
		word := filler
		if at&64 == 0 {
			word = (key<<24 ^ at>>3 + 1) * 0x9e3779b97f4a7c15
			word = (word ^ word>>29) * 0xbf58476d1ce4e5b9
		}
		want = binary.LittleEndian.AppendUint64(want, word)
	}
	want = want[:size]
	if same, _ := isPart(appendValue, want[3:], key, 3, nil); !same || !bytes.Equal(appendValue(nil, key, 0, size), want) {
		t.Error("the value has changed")
	}
	want[size-1]++
	if same, _ := isPart(appendValue, want[3:], key, 3, nil); same {
		t.Error("a wrong last byte was accepted")
	}
}
