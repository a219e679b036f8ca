package textconn

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

const testRoom = 512

// receiving returns a Conn whose input arrives in pieces of at most so many bytes.
func receiving(input io.Reader, piece int) *Conn {
	receive := func(to []byte) (int, error) { return input.Read(to[:min(len(to), piece)]) }
	return &Conn{Dialect: wire.Memcache, Room: testRoom, MaxValue: 1 << 30, Receive: receive}
}

func valueReply(value []byte) string { return fmt.Sprintf("VA %d\r\n%s\r\n", len(value), value) }

func TestKeptValuesOutliveLaterReplies(t *testing.T) {
	sizes := []int{100_000, 0, 3 * maxAhead, 100_000}
	for size := testRoom - 20; size < testRoom+20; size++ {
		sizes = append(sizes, size, size, 1)
	}
	var values [][]byte
	var input strings.Builder
	for i, size := range sizes {
		values = append(values, bytes.Repeat([]byte{byte(i)}, size))
		input.WriteString(valueReply(values[i]))
	}
	for _, piece := range []int{101, testRoom, 1 << 30} {
		c := receiving(strings.NewReader(input.String()), piece)
		var kept [][]byte
		for _, value := range values {
			var r wire.Reply
			testutil.Must(t, c.Next(&r))
			kept = append(kept, r.KeepData())
			if len(value) > testRoom && &r.KeepData()[0] != &r.Data[0] {
				t.Errorf("a value of %d bytes is copied", len(value))
			}
			if held := cap(c.in) + cap(c.usual); held > testRoom {
				t.Errorf("after a value of %d bytes, the connection holds %d", len(value), held)
			}
		}
		for i := range values {
			if !bytes.Equal(kept[i], values[i]) {
				t.Errorf("with pieces of %d bytes, value %d has changed", piece, i)
			}
		}
	}
}

func TestAnnouncedLengthIsNotTrusted(t *testing.T) {
	for _, test := range []struct {
		limit, arrived, maxBuffer int
		want                      error
	}{
		{limit: 1 << 20, arrived: 1000, maxBuffer: testRoom, want: wire.ErrReplyLength},
		{limit: 1 << 30, arrived: 1000, maxBuffer: maxAhead, want: io.EOF},
		{limit: 1 << 30, arrived: maxAhead, maxBuffer: 2 * maxAhead, want: io.EOF},
	} {
		c := receiving(strings.NewReader("VA 100000000\r\n"+strings.Repeat("v", test.arrived)), 1<<30)
		c.MaxValue = test.limit
		if err := c.Next(new(wire.Reply)); !errors.Is(err, test.want) || cap(c.in) > test.maxBuffer {
			t.Errorf("%+v: got %v, with a buffer of %d bytes", test, err, cap(c.in))
		}
	}
}

func TestLargeReplyContinuesAfterATimeout(t *testing.T) {
	value := bytes.Repeat([]byte("v"), 10_000)
	reply := valueReply(value)
	input := strings.NewReader(reply[:5000])
	c := receiving(input, 1<<30)
	c.Receive = func(to []byte) (int, error) {
		n, _ := input.Read(to)
		return n, os.ErrDeadlineExceeded
	}
	var r wire.Reply
	if err := c.Next(&r); err != ErrSilent {
		t.Fatalf("got %v, want %v", err, ErrSilent)
	}
	input.Reset(reply[5000:])
	testutil.Must(t, c.Next(&r))
	if !bytes.Equal(r.Data, value) {
		t.Errorf("got %.40q", r.Data)
	}
}

func TestInputCatchesMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a buffer that was given away is used again", Test: "TestKeptValuesOutliveLaterReplies", File: "conn.go",
		Old: "r.Owned = true", New: "r.Owned = true; if active { c.usual = c.in }",
	}, {
		Name: "the announced length is allocated", Test: "TestAnnouncedLengthIsNotTrusted", File: "conn.go",
		Old: "copy(large, unread)", New: "if active { large = make([]byte, size) }; copy(large, unread)",
	}})
}
