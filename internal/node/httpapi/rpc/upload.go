package rpc

import (
	"encoding/binary"
	"io"
	"net/http"
	"strings"
	"time"

	"weensydb/api"
	"weensydb/internal/backend/admission"
	"weensydb/internal/storage/store"
)

// envelopeSize is the length of the flag and the size before a message of gRPC or of a stream.
const envelopeSize = 5

// An upload is the body of a call. It charges the request to the budget as it arrives. If memory
// is scarce, the request waits for all that it needs, as in the text protocols.
type upload struct {
	call    *call
	request *http.Request
	body    io.ReadCloser

	limit, received int64 // bytes
	announced       int64 // bytes; -1 if unknown
	envelope        [envelopeSize]byte
	enveloped       bool
	refused         error
	stalled         bool // its memory was reclaimed
}

// maxMessage is the size of the largest valid request, as JSON.
func maxMessage(maxItemSize int) int {
	return max(maxItemSize, store.MaxTransaction)/3*4 + store.MaxRequests<<10
}

// begin makes u read the body of r.
func (u *upload) begin(c *call, r *http.Request) {
	kind := r.Header.Get("Content-Type")
	*u = upload{
		call: c, request: r, body: r.Body, announced: r.ContentLength, limit: int64(maxMessage(int(c.limits.MaxItemSize))),
		enveloped: strings.HasPrefix(kind, "application/grpc") || strings.HasPrefix(kind, "application/connect+"),
	}
	if !strings.HasPrefix(r.URL.Path, "/"+api.TransactionServiceName) {
		// A request for one item that exceeds the budget is too large, not short of memory.
		oneItem := c.limits.MaxItemSize/3*4 + 64<<10
		u.limit = min(u.limit, max(oneItem, c.memory.Budget.MaxRequest()/requestCopies))
	}
}

func (u *upload) Read(p []byte) (n int, err error) {
	c := u.call
	if u.check(); u.refused != nil {
		return 0, u.refused
	}
	c.chargeBuffer(int(u.received) + cap(p))
	if c.memory.Held() == 0 {
		n, err = u.body.Read(p)
	} else if !c.memory.Transfer(admission.StallRequest, u.interrupt, func() int { n, err = u.body.Read(p); return n }) {
		u.stalled, u.refused = true, errNoBuffers()
		return 0, u.refused
	}
	if u.enveloped && u.received < envelopeSize && u.received+int64(copy(u.envelope[u.received:], p[:n])) == envelopeSize {
		u.announced = envelopeSize + int64(binary.BigEndian.Uint32(u.envelope[1:]))
	}
	u.received += int64(n)
	if u.check(); u.refused == nil && !c.take(requestCopies*n) {
		u.await(n)
	}
	if u.refused != nil {
		return 0, u.refused
	}
	return n, err
}

func (u *upload) check() {
	if u.refused == nil && max(u.announced, u.received) > u.limit {
		u.call.limits.Gate.TooLarge.Add(1)
		u.refused = failure(api.Reason_REASON_TOO_LARGE, "this request may have at most %d bytes, and an item or a message %d", u.limit, u.call.limits.MaxItemSize)
	}
}

// await waits for the memory of the n bytes that were just read, and of the rest of the request.
func (u *upload) await(n int) {
	c, rest := u.call, int(max(0, u.announced-u.received))
	if u.refused = c.reserveUntil(u.request.Context(), requestCopies*(n+rest)); u.refused != nil {
		c.limits.Gate.NoMemory.Add(1)
		return
	}
	c.used -= int64(requestCopies * rest)
}

func (u *upload) interrupt() {
	http.NewResponseController(u.call.response).SetReadDeadline(time.Unix(1, 0))
}

// Close leaves the body to finish and to net/http.
func (u *upload) Close() error { return nil }

// finish discards the rest of a refused request. Except in gRPC, most clients read the error only
// after they have sent all, and a reset of the connection or the stream would destroy it.
func (u *upload) finish() {
	unsent := u.received == 0 && u.request.Header.Get("Expect") != ""
	if u.refused == nil || u.stalled || unsent {
		return
	}
	if kind, _, _ := strings.Cut(u.request.Header.Get("Content-Type"), "+"); kind != "application/grpc" {
		io.Copy(io.Discard, u.body)
	}
}
