package httpapi

import (
	"bufio"
	"errors"
	"io"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"weensydb/internal/backend/admission"
)

// An exchange is the response and the body of an admitted HTTP/2 call. Once the request is complete,
// the limit on calls covers it, and its stream is charged to the connection's Meter only while it
// waits for memory or for the client to read.
type exchange struct {
	http.ResponseWriter
	body     io.Closer
	input    *bufio.Reader // of body, where each read is a message to the connection's goroutine
	conn     *conn
	complete atomic.Bool // the body was read to its end, or the call has ended
	timedOut atomic.Bool // or was interrupted
}

// smallRequest is the size up to which a message is read together with its prefix, in bytes.
const smallRequest = 256

// beginExchange replaces the body of r. The caller must call end.
func beginExchange(c *conn, w http.ResponseWriter, r *http.Request) *exchange {
	x := &exchange{ResponseWriter: w, body: r.Body, input: bufio.NewReaderSize(r.Body, smallRequest), conn: c}
	r.Body = x
	return x
}

func (x *exchange) end() {
	if x.complete.Swap(true) {
		x.conn.meter.Shift(admission.StreamCost)
	}
}

func (x *exchange) Read(p []byte) (int, error) {
	n, err := x.input.Read(p)
	if err != io.EOF {
		x.countTimeout(err)
	} else {
		x.finishRequest()
	}
	return n, err
}

func (x *exchange) finishRequest() {
	if !x.complete.Swap(true) {
		x.conn.meter.Shift(-admission.StreamCost)
	}
}

func (x *exchange) countTimeout(err error) {
	if err != nil && errors.Is(err, os.ErrDeadlineExceeded) && !x.timedOut.Swap(true) {
		x.conn.server.gate().Timeouts.Add(1)
	}
}

func (x *exchange) Close() error { return x.body.Close() }

func (x *exchange) Write(p []byte) (int, error) {
	x.conn.meter.Shift(admission.StreamCost)
	defer x.conn.meter.Shift(-admission.StreamCost)
	n, err := x.ResponseWriter.Write(p)
	x.countTimeout(err)
	return n, err
}

// FlushError, SetReadDeadline and Unwrap are for http.ResponseController.
func (x *exchange) FlushError() error {
	x.conn.meter.Shift(admission.StreamCost)
	defer x.conn.meter.Shift(-admission.StreamCost)
	err := http.NewResponseController(x.ResponseWriter).Flush()
	x.countTimeout(err)
	return err
}

// SetReadDeadline is called only to interrupt an upload, which is not a timeout.
func (x *exchange) SetReadDeadline(t time.Time) error {
	x.timedOut.Store(true)
	return http.NewResponseController(x.ResponseWriter).SetReadDeadline(t)
}

func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }
