package slot

import "testing"

// 0xe3069283 is the check value of CRC-32C. The mapping is stored, so it must never change.
func TestOf(t *testing.T) {
	const checked = 0xe3069283 % Count
	for key, want := range map[string]int{
		"123456789": checked, "a{123456789}b{c}": checked, "{}{123456789}": checked,
		"{}": hash([]byte("{}")), "a{b": hash([]byte("a{b")), "{{a}}": hash([]byte("{a")),
		"services/{a}": 0, "dsm/x/{a}": hash([]byte("dsm/x/")), "dsm/{123456789}": checked,
	} {
		if got := Of([]byte(key)); got != want {
			t.Errorf("%q is in slot %d, want %d", key, got, want)
		}
	}
}

func TestOfPrefix(t *testing.T) {
	for prefix, want := range map[string]bool{"": false, "a{b": false, "a{b}": true, "{}": false, "dsm/{a}": false, "dsm/a/": true, "services/": true, "services": false} {
		slot, ok := OfPrefix([]byte(prefix))
		if ok != want {
			t.Errorf("%q: %t", prefix, ok)
		}
		for _, rest := range []string{"", "x", "/x", "{y}", "}"} {
			if ok && Of([]byte(prefix+rest)) != slot {
				t.Errorf("%q is not in the slot of %q", prefix+rest, prefix)
			}
		}
	}
}

func TestAddRange(t *testing.T) {
	digests := map[uint64]bool{}
	for first := range 130 {
		for end := first + 1; end < 200; end++ {
			var got, want Set
			for s := first; s < end; s++ {
				want.Add(s)
			}
			if got.AddRange(first, end); got != want || got.Len() != end-first || digests[got.Digest()] {
				t.Fatalf("from %d to %d: %x", first, end, got[:4])
			}
			digests[got.Digest()] = true
		}
	}
}
