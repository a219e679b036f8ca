package s3

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/minio/minio-go/v7"

	"weensydb/internal/archive"
	"weensydb/internal/base/chans"
)

// Open implements archive.Store.
func (b *Bucket) Open(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	d := &download{ctx: ctx, bucket: b, name: name, offset: offset, end: offset + length}
	if err := d.request(); err != nil {
		return nil, err
	}
	return d, nil
}

// A download reads a range of an object, and continues with a new request if the connection breaks.
type download struct {
	ctx         context.Context
	bucket      *Bucket
	name        string
	offset, end int64 // of what remains
	body        io.ReadCloser
	err         error // it cannot continue
}

// request replaces the body.
func (d *download) request() error {
	d.body = http.NoBody
	if d.offset == d.end {
		return nil
	}
	var options minio.GetObjectOptions
	options.Set("Range", fmt.Sprintf("bytes=%d-%d", d.offset, d.end-1))
	var body io.ReadCloser
	var header http.Header
	err := retryThrottled(d.ctx, func() (err error) {
		body, _, header, err = d.bucket.core.GetObject(d.ctx, d.bucket.name, d.bucket.prefix+d.name, options)
		return err
	})
	switch {
	case minio.ToErrorResponse(err).StatusCode == http.StatusRequestedRangeNotSatisfiable: // it begins at or beyond the end
		return nil
	case err != nil:
		return d.bucket.explain(d.name, err)
	case d.offset > 0 && header.Get("Content-Range") == "":
		body.Close()
		return d.bucket.explain(d.name, archive.ErrNoRanges)
	}
	d.body = body
	return nil
}

func (d *download) Read(to []byte) (int, error) {
	for failures := 1; d.err == nil; failures++ {
		if d.offset == d.end {
			return 0, io.EOF
		}
		to = to[:min(int64(len(to)), d.end-d.offset)]
		n, err := d.body.Read(to)
		d.offset += int64(n)
		if err == nil || err == io.EOF {
			return n, err
		}
		d.body.Close()
		if failures < attempts && chans.Sleep(d.ctx, retryPause) {
			d.err = d.request()
		} else {
			d.err = d.bucket.explain(d.name, err)
		}
		if n > 0 {
			return n, nil
		}
	}
	return 0, d.err
}

func (d *download) Close() error { return d.body.Close() }
