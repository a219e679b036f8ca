// Package tlsinput releases the input buffers of a tls.Conn. They grow to several times the largest
// record, and crypto/tls keeps them until the connection is closed.
//
// No exported function does this, so the package changes three private fields. It does so only with
// a release of Go for which that has been reviewed. With any other, it only reads the length of the
// field hand, and Warning describes the cost. To move to a new release, check in crypto/tls/conn.go that
// between two calls of Read, only the field input points into rawInput, that rawInput and hand work
// from their zero values, and that rawInput grows only if a record and bytes.MinRead do not fit.
package tlsinput

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"go/version"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"unsafe"
)

const reviewedRelease = "go1.27"

// GoVersion is the version of Go that has built the program. Tests replace it.
var GoVersion = runtime.Version()

func isReviewed() bool {
	name, _, _ := strings.Cut(GoVersion, " ") // experiments may follow
	return version.Lang(name) == reviewedRelease
}

// Warning says what TLS connections cost if their buffers cannot be released. Otherwise it is empty.
func Warning() string { return Of(new(tls.Conn)).warning() }

func (b Buffers) warning() string {
	if b.records != nil {
		return ""
	}
	cost := "an idle TLS connection keeps up to 100 KiB of memory instead of 4 KiB"
	if b.handshake == nil {
		cost += ", and a client can make it hold 256 KiB more"
	}
	return fmt.Sprintf("built with %s, whose TLS buffers this version of WeensyDB cannot release: %s; build with %s to avoid that",
		GoVersion, cost, reviewedRelease)
}

// pooledSize is more than twice the largest record, so bytes.Buffer moves its content instead of growing.
const pooledSize = 40 << 10

var pool = sync.Pool{New: func() any { return new([pooledSize]byte) }}

// Buffers are the input buffers of a connection whose handshake is complete. Only the goroutine that
// reads the connection may use them. The methods of the zero value do nothing.
type Buffers struct {
	records   *bytes.Buffer // nil if the buffers must not be changed
	plaintext *bytes.Reader // points into records
	handshake *bytes.Buffer
	pooled    *[pooledSize]byte // the memory of records, or nil
}

// Of returns the Buffers of c. If they cannot be released, only PendingHandshake has an effect.
func Of(c *tls.Conn) Buffers {
	b := Buffers{records: field[bytes.Buffer](c, "rawInput"), plaintext: field[bytes.Reader](c, "input"), handshake: field[bytes.Buffer](c, "hand")}
	found := b.records != nil && b.plaintext != nil && b.handshake != nil
	if !found || !isReviewed() {
		return Buffers{handshake: b.handshake}
	}
	return b
}

// field returns nil unless c has a field with that name and type.
func field[T bytes.Buffer | bytes.Reader](c *tls.Conn, name string) *T {
	f := reflect.ValueOf(c).Elem().FieldByName(name)
	if !f.IsValid() || f.Type() != reflect.TypeFor[T]() {
		return nil
	}
	return (*T)(unsafe.Pointer(f.UnsafeAddr()))
}

// Borrow gives the connection a buffer from a pool, so that reading allocates none. It must not be
// called during a Read.
func (b *Buffers) Borrow() {
	if b.records == nil || b.pooled != nil || b.plaintext.Len() > 0 {
		return
	}
	b.pooled = pool.Get().(*[pooledSize]byte)
	*b.records = *bytes.NewBuffer(append(b.pooled[:0], b.records.Bytes()...))
}

// Release frees the buffers that hold no input. It must not be called during a Read.
func (b *Buffers) Release() {
	if b.records == nil {
		return
	}
	if b.handshake.Len() == 0 {
		*b.handshake = bytes.Buffer{}
	}
	if b.records.Len() > 0 || b.plaintext.Len() > 0 {
		return
	}
	*b.records, *b.plaintext = bytes.Buffer{}, bytes.Reader{}
	if b.pooled != nil {
		pool.Put(b.pooled)
		b.pooled = nil
	}
}

// Size returns the capacity of the buffer for records, in bytes.
func (b *Buffers) Size() int {
	if b.records == nil {
		return 0
	}
	return b.records.Cap()
}

// PendingHandshake returns how many bytes of an incomplete handshake message have been read.
func (b *Buffers) PendingHandshake() int {
	if b.handshake == nil {
		return 0
	}
	return b.handshake.Len()
}
