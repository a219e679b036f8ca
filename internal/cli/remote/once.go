package remote

import (
	"errors"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/repeat"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// IDsKeptFor is a little less than the time for which the server recognizes a request ID.
const IDsKeptFor = 50 * time.Second

var errIDExpired = errors.New("the server no longer recognizes its request ID")

// A write is a request that takes effect once, although it is sent again after its reply was lost.
type write struct {
	batch *textconn.Batch // nil if the server recognizes it by its ID, name or token
	began time.Time
	lost  bool // a copy of it may have been executed
}

// newWrite returns nil if a request is no such write.
func (c *Client) newWrite(request sentRequest) *write {
	switch r := request.parse(); {
	case c.Transaction != nil, c.OwnRetries:
	case repeat.OfRequest(r) == repeat.Recognized:
		return &write{began: time.Now()}
	case repeat.TakesStamp(r):
		c.batch = textconn.Batch{Session: c.batch.Session}
		return &write{batch: &c.batch}
	}
	return nil
}

// encode returns the request of the next attempt on c. w may be nil.
func (w *write) encode(c *Client, request []byte) ([]byte, error) {
	switch {
	case w == nil:
	case w.batch != nil:
		err := w.batch.Prepare(&c.Offer, c.Timeout)
		return w.batch.Append(nil, request, []int{0}), err
	case w.lost && time.Since(w.began) > IDsKeptFor:
		return nil, errIDExpired
	}
	return request, nil
}

// review returns an error if a reply is not the result of all copies. w may be nil.
func (w *write) review(r *wire.Reply) error {
	var line string
	switch r.Kind {
	case wire.ReplyAborted:
		line = string(r.Data)
	case wire.ReplyError, wire.ReplyClientError, wire.ReplyServerError, wire.ReplyLost:
		line = string(r.Line)
	}
	switch {
	case w == nil, w.batch != nil && !w.batch.Stamped():
		return nil
	case line == wire.ErrOutcome:
		return handshake.ErrDeposed
	case w.batch != nil:
		again := w.batch.Review(line)
		if w.lost = w.batch.InDoubt(); !again {
			return nil
		}
	case !w.lost || line == "":
		return nil
	}
	return ReplyError(line)
}

// lose records that a reply is lost, and reports whether the request may be sent again. w may be nil.
func (w *write) lose() bool {
	if w == nil {
		return false
	}
	w.lost = true
	return w.batch == nil || w.batch.Lose()
}

// RenewOffer asks for stamps again if the cluster may have been upgraded since the connection was opened.
func (c *Client) RenewOffer() error {
	if !c.Offer.Pending() || c.Transaction != nil {
		return nil
	}
	r, err := c.RoundTrip(c.Dialect.AppendStamps(nil))
	if err == nil {
		c.Offer.Read(r)
	}
	return err
}
