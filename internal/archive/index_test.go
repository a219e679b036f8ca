package archive

import (
	"bytes"
	"encoding/binary"
	"math"
	"testing"

	"weensydb/internal/testutil"
)

func TestHeaderOfAnyVersionKeepsItsSum(t *testing.T) {
	for name, written := range map[string]Header{
		"0.5.0":           {Number: 1},
		"this version":    {Number: 1, Origin: Origin{Instance: 7}},
		"a later version": {Number: 1, later: "more"},
	} {
		frame := written.appendTo(nil)
		read, _, err := parseHeader(frame)
		testutil.Must(t, err)
		if copied := read.appendTo(nil); !bytes.Equal(copied, frame) {
			t.Errorf("the header of %s is copied as\n%q, want\n%q", name, copied, frame)
		}
	}
	old, current := Header{Number: 1}, Header{Number: 1, Origin: Origin{Instance: 7}}
	length := func(h *Header) uint32 { return binary.LittleEndian.Uint32(h.appendTo(nil)[len(headerMagic):]) }
	if length(&old) >= length(&current) {
		t.Error("a header without an Origin has grown")
	}
}

func TestIndexWithoutOriginsIsIgnored(t *testing.T) {
	d := &Database{Store: Dir(t.TempDir()), Identity: "00000000000000aa"}
	next := Header{Identity: d.Identity, Number: 1, Run: 1, Origin: Origin{Instance: 7}}
	var headers []byte
	for range 3 {
		segment := &Builder{Header: next}
		data, err := segment.Seal(Recipients{})
		testutil.Must(t, err)
		testutil.Must(t, d.Append(t.Context(), &segment.Header, data))
		next = segment.Next()
		segment.Origin = Origin{} // as 0.5.0 reads it
		headers = segment.appendTo(headers)
	}
	var index bytes.Buffer
	testutil.Must(t, compress(&index, headers))
	testutil.Must(t, d.Store.Create(t.Context(), d.indexName(0), index.Bytes()))
	read := 0
	for h, err := range d.Headers(t.Context(), 1, math.MaxUint64) {
		if read++; err != nil || h.Instance != 7 {
			t.Fatalf("read %+v, %v", h, err)
		}
	}
	if read != 3 {
		t.Errorf("read %d headers", read)
	}
}
