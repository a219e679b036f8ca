package alternate

import (
	"slices"
	"testing"
)

func TestRounds(t *testing.T) {
	var got [][2]int
	for round, candidate := range Rounds(3, 2) {
		got = append(got, [2]int{round, candidate})
	}
	want := [][2]int{{0, 0}, {0, 1}, {1, 1}, {1, 0}, {2, 0}, {2, 1}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
