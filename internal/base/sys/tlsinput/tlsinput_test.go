package tlsinput

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
)

// A queue reads and writes without blocking once it is enabled.
type queue struct {
	net.Conn
	bytes *bytes.Buffer // nil during the handshake
}

func (q *queue) Write(b []byte) (int, error) {
	if q.bytes == nil {
		return q.Conn.Write(b)
	}
	return q.bytes.Write(b)
}

func (q *queue) Read(b []byte) (int, error) {
	switch {
	case q.bytes == nil:
		return q.Conn.Read(b)
	case q.bytes.Len() == 0:
		return 0, os.ErrDeadlineExceeded
	}
	return q.bytes.Read(b)
}

// Input arrives and is read in pieces that end anywhere in a record, while other connections use the pool.
func TestReleaseLosesNoInput(t *testing.T) {
	ca := certs.NewCA(t)
	files := ca.Issue("server")
	certificate, err := tls.LoadX509KeyPair(files.CertFile, files.KeyFile)
	testutil.Must(t, err)
	near, far := net.Pipe()
	defer near.Close()
	from, to := &queue{Conn: near}, &queue{Conn: far}
	client := tls.Client(from, ca.Client())
	server := tls.Server(to, &tls.Config{Certificates: []tls.Certificate{certificate}, SessionTicketsDisabled: true})
	done := make(chan error)
	go func() { done <- client.Handshake() }()
	testutil.Must(t, server.Handshake())
	testutil.Must(t, <-done)
	b := Of(server)
	if b.records == nil {
		t.Fatalf("the buffers of %s are not accessible; see the package comment", runtime.Version())
	}

	from.bytes, to.bytes = new(bytes.Buffer), new(bytes.Buffer)
	want := make([]byte, 1<<20)
	rand.Read(want)
	client.Write(want)
	var got []byte
	piece := make([]byte, 5000)
	for i := 0; len(got) < len(want); i++ {
		io.CopyN(to.bytes, from.bytes, int64(i*7919%9000))
		b.Borrow()
		n, err := server.Read(piece)
		if err != nil && err != os.ErrDeadlineExceeded || i > 10_000 {
			t.Fatalf("after %d bytes: %v", len(got), err)
		}
		if b.Size() != pooledSize {
			t.Fatalf("the buffer has %d bytes", b.Size())
		}
		got = append(got, piece[:n]...)
		b.Release()
		other := pool.Get().(*[pooledSize]byte)
		clear(other[:])
		pool.Put(other)
	}
	if !bytes.Equal(got, want) || b.Size() != 0 || b.handshake.Cap() != 0 {
		t.Errorf("equal input: %v; %d and %d bytes are kept", bytes.Equal(got, want), b.Size(), b.handshake.Cap())
	}
}

func TestOtherFieldsAreNotTouched(t *testing.T) {
	c := new(tls.Conn)
	if field[bytes.Buffer](c, "input") != nil || field[bytes.Buffer](c, "missing") != nil {
		t.Error("a field of another type or name was accepted")
	}
	var b Buffers
	b.Borrow()
	b.Release()
	if b.Size()+b.PendingHandshake() != 0 {
		t.Error("the zero value has buffers")
	}
}

func TestReleasesOfGo(t *testing.T) {
	defer func() { GoVersion = runtime.Version() }()
	for name, reviewed := range map[string]bool{
		"go1.27": true, "go1.27.5": true, "go1.27rc1": true, "go1.27.5 X:jsonv2": true, "go1.27.5-X:jsonv2": true,
		"go1.99.0": false, "go1.270": false, "devel go1.27-1234abcd": false, "": false,
	} {
		GoVersion = name
		c := new(tls.Conn)
		field[bytes.Buffer](c, "hand").WriteString("partial")
		b := Of(c)
		b.Borrow()
		if changed := field[bytes.Buffer](c, "rawInput").Cap() > 0; changed != reviewed {
			t.Errorf("%q: the connection was changed: %v", name, changed)
		}
		if b.PendingHandshake() != len("partial") {
			t.Errorf("%q: a pending handshake message is not seen", name)
		}
		if w := Warning(); (w == "") != reviewed || strings.Contains(w, "256 KiB") {
			t.Errorf("%q: the warning is %q", name, w)
		}
	}
	if w := (Buffers{}).warning(); !strings.Contains(w, "256 KiB") {
		t.Errorf("without any known field, the warning is %q", w)
	}
}
