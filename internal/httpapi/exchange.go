package httpapi

import (
	"errors"
	"io"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"weensydb/internal/admission"
)

// An exchange is the response and the body of an admitted HTTP/2 call. The limit on calls covers the
// call, so its stream is charged to the connection's Meter only while it waits for the client
// or for memory.
type exchange struct {
	http.ResponseWriter
	body     io.ReadCloser
	conn     *conn
	timedOut atomic.Bool // or was interrupted
}

// beginExchange replaces the body of r. The caller must call end.
func beginExchange(c *conn, w http.ResponseWriter, r *http.Request) *exchange {
	x := &exchange{ResponseWriter: w, body: r.Body, conn: c}
	r.Body = x
	x.resume(nil)
	return x
}

func (x *exchange) end() { x.await() }

func (x *exchange) await() { x.conn.meter.Shift(admission.StreamCost) }

func (x *exchange) resume(err error) {
	x.conn.meter.Shift(-admission.StreamCost)
	if err != nil && errors.Is(err, os.ErrDeadlineExceeded) && !x.timedOut.Swap(true) {
		x.conn.server.gate().Timeouts.Add(1)
	}
}

func (x *exchange) Read(p []byte) (int, error) {
	x.await()
	n, err := x.body.Read(p)
	x.resume(err)
	return n, err
}

func (x *exchange) Close() error { return x.body.Close() }

func (x *exchange) Write(p []byte) (int, error) {
	x.await()
	n, err := x.ResponseWriter.Write(p)
	x.resume(err)
	return n, err
}

// SetReadDeadline, FlushError and Unwrap are for http.ResponseController. A call sets its read
// deadline only to interrupt an upload, which is not a timeout.
func (x *exchange) SetReadDeadline(t time.Time) error {
	x.timedOut.Store(true)
	return http.NewResponseController(x.ResponseWriter).SetReadDeadline(t)
}

func (x *exchange) FlushError() error {
	x.await()
	err := http.NewResponseController(x.ResponseWriter).Flush()
	x.resume(err)
	return err
}

func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }
