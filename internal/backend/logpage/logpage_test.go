package logpage

import (
	"encoding/hex"
	"math"
	"reflect"
	"testing"
)

// Archives store proofs, so these bytes must never change.
func TestProofFormat(t *testing.T) {
	cursor := Cursor{Identity: 0x0102030405060708, Position: 5, Marks: []Mark{
		{Position: 300, Sum: Checksum([]byte("123456789"))},
		{Shard: 63, Group: 9},
	}}
	const want = "01" + "0807060504030201" + "00" + "0000000000000000" + "ac02" + "839206e3" + "3f" + "0900000000000000" + "00" + "00000000"
	proof := cursor.Proof()
	if got := hex.EncodeToString(proof); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got, err := ParseCursor(5, proof); err != nil || !reflect.DeepEqual(got, cursor) {
		t.Errorf("got %+v and the error %v", got, err)
	}
	for n := range len(proof) {
		if got, err := ParseCursor(5, proof[:n]); err == nil && len(got.Marks) != 1 {
			t.Errorf("%d bytes were parsed as %+v", n, got)
		}
	}
}

func TestLimitsOfAProof(t *testing.T) {
	var largest Cursor
	for id := range maxShards {
		largest.Marks = append(largest.Marks, Mark{Shard: id, Position: math.MaxUint64})
	}
	if _, err := ParseCursor(0, largest.Proof()); err != nil || len(largest.Proof()) != 1481 {
		t.Errorf("got %d bytes and the error %v", len(largest.Proof()), err)
	}
	for _, marks := range [][]Mark{nil, {{Shard: 1}}, {{}, {}}, {{}, {Shard: maxShards}}} {
		if _, err := ParseCursor(0, Cursor{Marks: marks}.Proof()); err == nil {
			t.Errorf("the marks %v were accepted", marks)
		}
	}
}

// The limit is what a session has charged to the buffer budget.
func TestReusedPageStaysWithinItsLimit(t *testing.T) {
	for _, c := range []struct{ expected, limit int }{{100, 1000}, {500, 1000}, {10, 1000}, {10, 50}, {80, 50}} {
		p := NewPage(c.expected, c.limit)
		if len(p.Data) != 0 || cap(p.Data) < min(c.expected, c.limit) || cap(p.Data) > c.limit {
			t.Errorf("%+v: the length is %d, and the capacity %d", c, len(p.Data), cap(p.Data))
		}
		p.Data = append(p.Data, "record"...)
		p.Release()
	}
}
