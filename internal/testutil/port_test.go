package testutil

import "testing"

func TestReserveAddr(t *testing.T) {
	first, second := ReserveAddr(t), ReserveAddr(t)
	if first == second || !isFree(first) || !isFree(second) {
		t.Errorf("got %s and %s, want two free addresses", first, second)
	}
}
