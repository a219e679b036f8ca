package httpapi

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"
)

func TestBatchesKeepOrderAndOutlastClose(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	b := newBatchConn(near, time.Hour)
	b.startBatching()
	received := later(func() ([]byte, error) { return io.ReadAll(far) })
	var sent []byte
	for i := range 2000 {
		piece := bytes.Repeat([]byte{byte(i)}, 1+i%300)
		sent = append(sent, piece...)
		must(b.Write(piece))
	}
	b.Close()
	if got := must(received()); !bytes.Equal(got, sent) {
		t.Errorf("received %d bytes that differ from the %d sent", len(got), len(sent))
	}
	if _, err := b.Write([]byte{0}); err == nil {
		t.Error("a write succeeded after Close")
	}
}

func TestBatchesAreBounded(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	b := newBatchConn(near, time.Hour)
	b.startBatching()
	accepted := later(func() (n int, err error) {
		for ; err == nil; n++ {
			_, err = b.Write(make([]byte, maxBatch))
		}
		return n - 1, err
	})
	must(far.Read(make([]byte, 1)))
	far.Close()
	if n, _ := accepted(); n > 2 {
		t.Errorf("%d batches were accepted from a writer whose peer does not read", n)
	}
}
