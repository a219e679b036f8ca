package rpc

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"net/http"
	"os"
	"strconv"
	"sync"
	"time"

	"connectrpc.com/connect"
)

var grpcOK = []string{"0"}

// serveDirectly answers the usual gRPC call, and reports whether r is one: it has one reply, and its
// messages are binary and not compressed. Package connect would take longer than a get does.
func (c *call) serveDirectly(r *http.Request) bool {
	direct, kind := procedures[c.path].direct, r.Header["Content-Type"]
	encoding := r.Header["Grpc-Encoding"]
	if direct == nil || r.ProtoMajor != 2 || len(encoding) > 0 && encoding[0] != "identity" {
		return false
	}
	if kind[0] != "application/grpc" && kind[0] != "application/grpc+proto" {
		return false
	}
	ctx := r.Context()
	if field := r.Header["Grpc-Timeout"]; field != nil {
		timeout, valid := parseTimeout(field[0])
		if !valid {
			return false
		}
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		ctx = limited
	}
	header := c.response.Header()
	header["Content-Type"], header["Date"] = kind[:1], nil
	reply, err := direct(ctx, c)
	if err == nil {
		err = c.send(reply)
	}
	if err != nil {
		errorWriter.Write(c.response, r, err)
		return true
	}
	header[http.TrailerPrefix+"Grpc-Status"] = grpcOK
	return true
}

var timeoutUnits = [math.MaxUint8 + 1]time.Duration{
	'H': time.Hour, 'M': time.Minute, 'S': time.Second, 'm': time.Millisecond, 'u': time.Microsecond, 'n': time.Nanosecond,
}

// parseTimeout parses the field grpc-timeout, which has up to 8 digits and a unit.
func parseTimeout(field string) (timeout time.Duration, valid bool) {
	if len(field) < 2 || len(field) > 9 {
		return 0, false
	}
	digits, unit := field[:len(field)-1], timeoutUnits[field[len(field)-1]]
	n, err := strconv.ParseUint(digits, 10, 32)
	if err != nil || unit == 0 || time.Duration(n) > math.MaxInt64/unit {
		return 0, false
	}
	return time.Duration(n) * unit, true
}

// buffers holds encoded messages. A call is charged for the capacity of its buffer; see chargeBuffer.
var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// maxPooled is the capacity of the largest buffer that is used again.
const maxPooled = 4 << 20

func recycle(b *bytes.Buffer) {
	if b.Cap() <= maxPooled {
		b.Reset()
		buffers.Put(b)
	}
}

// receive reads the only message of the request into m.
func (c *call) receive(m any) error {
	buffer := buffers.Get().(*bytes.Buffer)
	defer recycle(buffer)
	if _, err := buffer.ReadFrom(&c.upload); errors.Is(err, os.ErrDeadlineExceeded) {
		return errInterrupted(context.DeadlineExceeded)
	} else if err != nil {
		return errInterrupted(err)
	}
	data := buffer.Bytes()
	if len(data) < envelopeSize || data[0] != 0 || int64(len(data)) != c.upload.announced {
		return errInvalid("the request must be one message without compression")
	}
	if err := (protoCodec{}).Unmarshal(data[envelopeSize:], m); err != nil {
		return connect.NewError(connect.CodeInvalidArgument, err)
	}
	return nil
}

// send writes the only message of the reply.
func (c *call) send(m any) error {
	buffer := buffers.Get().(*bytes.Buffer)
	defer recycle(buffer)
	data, err := protoCodec{}.MarshalAppend(append(buffer.AvailableBuffer(), make([]byte, envelopeSize)...), m)
	if err != nil {
		return connect.NewError(connect.CodeInternal, err)
	}
	*buffer = *bytes.NewBuffer(data) // it may have grown
	binary.BigEndian.PutUint32(data[1:], uint32(len(data)-envelopeSize))
	_, err = (*replyWriter)(c).Write(data)
	return err
}
