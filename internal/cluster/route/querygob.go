package route

import (
	"bytes"
	"encoding/gob"
	"slices"
	"sync"
)

// A query travels as a gob stream of its own: the definitions of its types, and then its value. Writing
// or compiling the definitions costs far more than the value, so the encoders and decoders that have done
// that are reused. The bytes are those of a new encoder.

// queryTypes returns the definitions with which this process begins each query.
var queryTypes = sync.OnceValue(func() []byte {
	e := newQueryEncoder()
	first := bytes.Clone(e.out.Bytes())
	value := e.value(new(query))
	return first[:len(first)-len(value)]
})

var queryEncoders = sync.Pool{New: func() any { return newQueryEncoder() }}

// A queryEncoder has written the definitions.
type queryEncoder struct {
	out bytes.Buffer
	gob *gob.Encoder
}

func newQueryEncoder() *queryEncoder {
	e := new(queryEncoder)
	e.gob = gob.NewEncoder(&e.out)
	e.value(new(query))
	return e
}

// value encodes q. The result is valid until the next call.
func (e *queryEncoder) value(q *query) []byte {
	e.out.Reset()
	e.gob.Encode(q) // it has only numbers and strings
	return e.out.Bytes()
}

func (q *query) marshal() []byte {
	e := queryEncoders.Get().(*queryEncoder)
	encoded := slices.Concat(queryTypes(), e.value(q))
	if len(encoded) <= frameSize { // or it would keep its large buffers
		queryEncoders.Put(e)
	}
	return encoded
}

// queryDecoders have read queryTypes.
var queryDecoders sync.Pool

type queryDecoder struct {
	in  bytes.Reader
	gob *gob.Decoder
}

func (q *query) unmarshal(b []byte) error {
	value, sameTypes := bytes.CutPrefix(b, queryTypes())
	if !sameTypes { // for example from another release
		return gob.NewDecoder(bytes.NewReader(b)).Decode(q)
	}
	d, reused := queryDecoders.Get().(*queryDecoder)
	if reused {
		d.in.Reset(value)
	} else {
		d = new(queryDecoder)
		d.in.Reset(b)
		d.gob = gob.NewDecoder(&d.in)
	}
	if err := d.gob.Decode(q); err != nil {
		return err // the state of d is unknown, so it is dropped
	}
	d.in.Reset(nil)
	if len(b) <= frameSize {
		queryDecoders.Put(d)
	}
	return nil
}
