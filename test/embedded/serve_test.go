package embedded

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
)

// TestServe: listeners of the embedder speak their dialects and see the data of
// the program's own calls; Close ends them and the connections.
func TestServe(t *testing.T) {
	ctx, db := t.Context(), openEmbedded(t, weensydb.Config{})
	ended := make(chan error, 2)
	memcache, weensy := testutil.Listen(t), testutil.Listen(t)
	go func() { ended <- db.Serve(memcache) }()
	go func() { ended <- db.ServeWeensy(weensy) }()
	must(t, db.Set(ctx, "greeting", []byte("Hi"), weensydb.Flags(5)))

	client := testutil.Dial(t, memcache.Addr().String())
	testutil.Talk(t, client, "get greeting\r\n", "VALUE greeting 5 2\r\nHi\r\nEND\r\n")
	testutil.Talk(t, client, "set reply 9 0 5\r\nHello\r\n", "STORED\r\n")
	testutil.Talk(t, testutil.Dial(t, weensy.Addr().String()), "get greeting\r\n", "VALUE greeting 2 #1\r\nHi\r\nEND\r\n")
	if it, err := db.Get(ctx, "reply"); err != nil || string(it.Value) != "Hello" || it.Flags != 9 || it.ID != 2 {
		t.Errorf("what the client stored: %+v, %v", it, err)
	}
	must(t, db.Close())
	for range 2 {
		if err := testutil.Receive(t, "serve returns", ended); !errors.Is(err, weensydb.ErrClosed) {
			t.Errorf("serve ended with %v", err)
		}
	}
	if _, err := client.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the connection: %v, want its end", err)
	}
}

// TestServeListenerClosed: closing the listener ends Serve and leaves the
// database, and the connections, as they are.
func TestServeListenerClosed(t *testing.T) {
	db := openEmbedded(t, weensydb.Config{})
	l := testutil.Listen(t)
	ended := make(chan error, 1)
	go func() { ended <- db.Serve(l) }()
	client := testutil.Dial(t, l.Addr().String())
	testutil.Talk(t, client, "mn\r\n", "MN\r\n")
	must(t, l.Close())
	err := testutil.Receive(t, "serve returns", ended)
	if !errors.Is(err, net.ErrClosed) || errors.Is(err, weensydb.ErrClosed) || !strings.Contains(err.Error(), l.Addr().String()) {
		t.Errorf("serve ended with %v", err)
	}
	testutil.Talk(t, client, "mn\r\n", "MN\r\n")
	must(t, db.Set(t.Context(), "a", nil))
}
