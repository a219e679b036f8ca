package transport

import (
	"bytes"
	"io"
	"testing"

	"weensydb/internal/testutil"
)

func TestEagerSocketNeverBlocksAndKeepsTheOrder(t *testing.T) {
	l := testutil.Listen(t)
	near := testutil.Dial(t, l.Addr().String())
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
