package transport

import (
	"bytes"
	"io"
	"net"
	"testing"
)

func TestEagerSocketNeverBlocksAndKeepsTheOrder(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()

	var want bytes.Buffer
	s := newEagerSocket(near)
	w := io.MultiWriter(&want, s)
	for i := 0; !s.behind(); i++ { // nothing is read yet
		w.Write(bytes.Repeat([]byte{byte(i)}, 50_001))
	}
	received := make(chan []byte)
	go func() {
		all, _ := io.ReadAll(far)
		received <- all
	}()
	io.WriteString(w, "behind what is kept")
	err = s.blocking(func() error {
		_, err := io.WriteString(w, "last")
		return err
	})
	near.Close()
	if got := <-received; err != nil || s.behind() || !bytes.Equal(got, want.Bytes()) {
		t.Fatalf("received %d bytes of %d, or in another order (%v)", len(got), want.Len(), err)
	}
}
