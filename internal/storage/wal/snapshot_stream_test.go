package wal

import (
	"bytes"
	"errors"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"

	"weensydb/sim"
)

func TestStreamSnapshot(t *testing.T) {
	d := sim.NewDisk(1)
	l := open(t, Options{FS: d, SegmentSize: 1 << 10, Mode: None, manual: true})
	d.SetCapacity(1)
	var stream bytes.Buffer
	noError(t, l.StreamSnapshot(&stream, func(block func([]byte) error) (uint64, []byte, error) {
		return appendByte(t, l), []byte("meta"), errors.Join(block([]byte("a")), block(make([]byte, 1000)))
	}))
	if last := open(t, Options{FS: d.Crash(), manual: true}).Recovery().Last; last != 1 {
		t.Errorf("the log was durable up to %d only", last)
	}
	for n := range stream.Len() {
		_, err := VerifySnapshot(LimitSnapshot(bytes.NewReader(stream.Bytes()[:n]), 1000), "", 1)
		if !errors.As(err, new(*DamageError)) {
			t.Fatalf("truncated to %d bytes: %v", n, err)
		}
	}
	stream.WriteString("rest")
	info, meta, err := ReadSnapshot(LimitSnapshot(iotest.OneByteReader(&stream), 1000), "", 1, nil)
	if err != nil || info.Raw != 1001 || info.Position != 1 || string(meta) != "meta" || stream.String() != "rest" {
		t.Errorf("%+v, meta %q, unread %q: %v", info, meta, stream.String(), err)
	}
}

// TestAnnouncedSizesAreNotAllocated reads valid headers that announce 1 GiB.
func TestAnnouncedSizesAreNotAllocated(t *testing.T) {
	const size = 1 << 30
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i, h := range []blockHeader{
		{raw: size, stored: size}, {flags: blockCompressed, raw: size, stored: 8}, {flags: blockIsMeta, raw: size, stored: size},
	} {
		b := append(snapshotHeader{}.encode(), make([]byte, 100)...)
		h.number = 1
		h.encode(b[snapshotHeaderSize:])
		if _, err := VerifySnapshot(bytes.NewReader(b), "", 1); !errors.As(err, new(*DamageError)) {
			t.Errorf("%+v: %v", h, err)
		}
		if _, err := VerifySnapshot(LimitSnapshot(bytes.NewReader(b), 1000), "", 1); err == nil || i == 0 && !strings.Contains(err.Error(), "limit of 1000") {
			t.Errorf("%+v with a limit: %v", h, err)
		}
	}
	d := sim.NewDisk(1)
	s := open(t, Options{FS: d, SegmentSize: 1 << 10, manual: true}).segment
	b := make([]byte, batchHeaderSize)
	(&batchHeader{salt: s.salt, first: 1, records: 1, length: size}).encode(b)
	noError(t, overwrite(s.file, b, segmentHeaderSize))
	if _, err := Inspect(InspectOptions{FS: d.Kill()}); !errors.As(err, new(*DamageError)) {
		t.Errorf("batch: %v", err)
	}
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > size/4 {
		t.Errorf("%d bytes were allocated", n)
	}
}
