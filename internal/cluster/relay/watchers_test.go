package relay

import "testing"

func TestWatchDetector(t *testing.T) {
	for input, want := range map[string]bool{
		"watch all\r\n": true, "auth a b\nWATCH key k\n\r\n\n": true,
		"watch all": false, "watch all\r\nget k\r\n": false, "watch all\r\ng": false, "get watch all\r\n": false, "watch\r\n": false, "\r\n": false,
	} {
		for size := 1; size <= len(input); size++ {
			var d watchDetector
			var got bool
			for rest := input; rest != ""; rest = rest[min(size, len(rest)):] {
				got = d.add([]byte(rest[:min(size, len(rest))]))
			}
			if got != want {
				t.Errorf("%q in pieces of %d bytes: got %v", input, size, got)
			}
		}
	}
}
