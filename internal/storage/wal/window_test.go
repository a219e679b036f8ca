package wal

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"weensydb/internal/testutil"
)

// A sliceFile is a File that can only be read.
type sliceFile struct {
	File
	content []byte
}

func (f sliceFile) ReadAt(b []byte, at int64) (int, error) {
	return bytes.NewReader(f.content).ReadAt(b, at)
}

func windowOn(content []byte) *window {
	return &window{segment: &segment{file: sliceFile{content: content}, size: int64(len(content))}}
}

// A window returns the right bytes wherever it moves, and leaves the buffer before its own alone.
func TestWindowWithProvidedBuffers(t *testing.T) {
	r := rand.New(rand.NewPCG(testutil.Seed(t), 1))
	content := make([]byte, 3*windowSize)
	rand.NewChaCha8([32]byte{}).Read(content)
	w := windowOn(content)
	buffers := [2][]byte{make([]byte, len(content)), make([]byte, len(content))}
	w.provide = func(size int) []byte {
		buffers[0], buffers[1] = buffers[1], buffers[0]
		return buffers[0][:size]
	}
	var before, wantBefore []byte
	for range 100 {
		at := r.IntN(len(content))
		want := content[at:][:r.IntN(len(content)-at)>>r.IntN(8)]
		got, ok, err := w.bytes(int64(at), int64(len(want)))
		if err != nil || !ok || !bytes.Equal(got, want) || !bytes.Equal(before, wantBefore) {
			t.Fatalf("%d bytes at %d, or those before, are wrong: %v, %v", len(want), at, ok, err)
		}
		before, wantBefore = got, want
	}
}

// A long tail is searched in parts.
func TestLastByteInEveryPart(t *testing.T) {
	const from = 1001
	content := make([]byte, from+2*blankShare+1)
	content[from-1] = 1
	for _, end := range []int64{from, from + 1, from + blankShare, from + blankShare + 1, int64(len(content))} {
		content[end-1] = 1
		if got, err := windowOn(content).lastByte(from); got != end || err != nil {
			t.Errorf("the data ends at %d, not at %d: %v", end, got, err)
		}
	}
	truncated := windowOn(content[:len(content)-1])
	truncated.segment.size++
	if _, err := truncated.lastByte(from); err == nil {
		t.Error("a failed read in the last part is not reported")
	}
}
