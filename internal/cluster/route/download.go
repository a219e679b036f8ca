package route

import (
	"context"
	"io"
	"iter"

	"weensydb/internal/backend"
)

// A Download is a backend.Transfer as a reader. Its errors are a Refusal and backend.ErrUnavailable.
type Download struct {
	Position uint64 // as announced
	Size     int64

	next func() (piece, error, bool)
	stop func()
	rest []byte
}

// A Refusal is the error line of a backend.Transfer.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Download returns when the leader has announced its part of the backup with an ID, or for 0 a snapshot
// without its bytes.
func (r *Router) Download(ctx context.Context, backup uint64) (*Download, error) {
	d := new(Download)
	d.next, d.stop = iter.Pull2(r.pieces(ctx, call{kind: snapshotCall, withBytes: backup != 0, argument: backup}))
	p, err := d.pull()
	if err != nil {
		d.stop()
		return nil, err
	}
	d.Position, d.Size = p.Position, p.size
	return d, nil
}

func (d *Download) pull() (piece, error) {
	switch p, err, ok := d.next(); {
	case p.failure.Kind != 0:
		return p, Refusal(p.failure.Text)
	case err != nil || !ok:
		return p, backend.ErrUnavailable
	case p.done:
		return p, io.EOF
	default:
		return p, nil
	}
}

// Read implements io.Reader.
func (d *Download) Read(b []byte) (int, error) {
	if len(d.rest) == 0 {
		p, err := d.pull()
		if err != nil {
			return 0, err
		}
		d.rest = p.data
	}
	n := copy(b, d.rest)
	d.rest = d.rest[n:]
	return n, nil
}

// Close ends the transfer. It must not overlap with Read.
func (d *Download) Close() { d.stop() }
