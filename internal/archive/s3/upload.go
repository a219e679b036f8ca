package s3

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"weensydb/internal/base/chans"
)

// partLimits are those of a multipart upload. Tests reduce them.
type partLimits struct {
	minSize int64
	count   int
}

// S3 allows 10,000 parts of 5 MiB to 5 GiB.
var defaultParts = partLimits{minSize: 8 << 20, count: 10_000}

// partSize returns the size of all parts but the last, because Cloudflare R2 requires them to be equal. It is
// 8 MiB for up to 62 GiB. A stream of unknown size may have 312 GiB, and twice as much after each that was too long.
func (b *Bucket) partSize(estimate int64) int64 {
	size := 4 * b.parts.minSize
	if estimate > 0 {
		limit := estimate + estimate/4
		size = max(b.parts.minSize, limit/int64(b.parts.count))
	}
	return max(size, b.neededPart.Load())
}

// A part is read from a stream in steps.
type part struct {
	bytes.Buffer
	size int64 // unless it is the last
	last bool  // the stream has ended
}

func (p *part) isComplete() bool { return p.last || int64(p.Len()) == p.size }

// fill adds at most n bytes.
func (p *part) fill(data io.Reader, n int64) error {
	if p.isComplete() {
		return nil
	}
	// A Buffer that grows by itself doubles its capacity. A small object should not cost a whole part.
	const small = 1 << 20
	if p.Len() >= small {
		p.Grow(int(p.size) - p.Len() + bytes.MinRead)
	}
	_, err := io.CopyN(p, data, min(n, small, p.size-int64(p.Len())))
	if p.last = err == io.EOF; p.last {
		return nil
	}
	return err
}

func (p *part) fillRest(data io.Reader) error {
	for !p.isComplete() {
		if err := p.fill(data, p.size); err != nil {
			return err
		}
	}
	return nil
}

// Upload implements archive.Store. It holds at most two parts in memory.
func (b *Bucket) Upload(ctx context.Context, name string, data io.Reader, size int64) error {
	first := &part{size: b.partSize(size)}
	if err := first.fillRest(data); err != nil {
		return err
	}
	if first.last {
		return b.explain(name, b.put(ctx, name, first.Bytes(), b.putOptions()))
	}
	u := &upload{Bucket: b, object: name, key: b.prefix + name}
	err := u.run(ctx, first, data)
	if err != nil && u.id != "" {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		b.core.AbortMultipartUpload(ctx, b.name, u.key, u.id) // if this fails, a lifecycle rule must remove the parts
	}
	return b.explain(name, err)
}

// An upload is a multipart upload.
type upload struct {
	*Bucket
	object, key, id string
	stored          []minio.CompletePart
	size            int64 // of those
}

func (u *upload) run(ctx context.Context, current *part, data io.Reader) error {
	next := &part{size: current.size}
	for current.Len() > 0 {
		if len(u.stored) == u.parts.count {
			u.neededPart.Store(2 * current.size)
			return fmt.Errorf("it needs more than %d parts of %d bytes; the next attempt uses larger ones", u.parts.count, current.size)
		}
		next.Reset()
		next.last = current.last
		if err := u.sendAndRead(ctx, current, next, data); err != nil {
			return err
		}
		current, next = next, current
	}
	return u.complete(ctx)
}

// minSpread is the shortest time over which sendAndRead spreads the reading of a part.
const minSpread = 2 * time.Minute

// sendAndRead sends one part, and reads the next. A server closes the connection of a backup that is not read for
// 30 seconds. So a little is read in each second of the request, at a pace that should outlast it.
func (u *upload) sendAndRead(ctx context.Context, current, next *part, data io.Reader) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	spread := max(minSpread, time.Duration(u.lastPartTime.Load())*5/4)
	perSecond := next.size/int64(spread/time.Second) + 1
	sent := make(chan struct{})
	var failure error
	go func() {
		defer close(sent)
		failure = u.send(ctx, current)
	}()
	for !chans.ClosedWithin(sent, time.Second) {
		if err := next.fill(data, perSecond); err != nil {
			cancel()
			<-sent
			return err
		}
	}
	if failure != nil {
		return failure
	}
	return next.fillRest(data)
}

// send stores a part. The first one begins the upload.
func (u *upload) send(ctx context.Context, p *part) error {
	data := p.Bytes()
	if u.id == "" {
		err := retryThrottled(ctx, func() (err error) {
			u.id, err = u.core.NewMultipartUpload(ctx, u.name, u.key, u.putOptions())
			return err
		})
		if err != nil {
			return err
		}
	}
	number := len(u.stored) + 1
	options := minio.PutObjectPartOptions{DisableContentSha256: true}
	options.Md5Base64, options.Sha256Hex = sums(data)
	began := time.Now()
	var stored minio.ObjectPart
	err := retryThrottled(ctx, func() (err error) {
		stored, err = u.core.PutObjectPart(ctx, u.name, u.key, u.id, number, bytes.NewReader(data), int64(len(data)), options)
		return err
	})
	if err != nil {
		return err
	}
	if !p.last { // the last part can be short
		u.lastPartTime.Store(int64(time.Since(began)))
	}
	u.stored = append(u.stored, minio.CompletePart{PartNumber: number, ETag: stored.ETag})
	u.size += int64(len(data))
	return nil
}

// joinPoll is the pause between the requests to complete an upload.
const joinPoll = 10 * time.Second

// complete has the service join the parts. That continues when a proxy gives up on the request. Ceph then answers
// a repeated one with a server error, and some services have forgotten the upload once the object exists.
func (u *upload) complete(ctx context.Context) error {
	for began := time.Now(); ; {
		_, err := u.core.CompleteMultipartUpload(ctx, u.name, u.key, u.id, u.stored, minio.PutObjectOptions{})
		if err == nil || u.isJoined(ctx) {
			return nil
		}
		response := minio.ToErrorResponse(err) // even one with the status 200 can be an error
		serverError := response.StatusCode >= http.StatusInternalServerError || response.Code == minio.InternalError
		rejected := response.Code != "" && !serverError && !isThrottling(err)
		if rejected || time.Since(began) > joinTime || !chans.Sleep(ctx, joinPoll) {
			return err
		}
	}
}

// isJoined reports whether the object exists with the size of the upload. An archive never replaces an object of
// several parts.
func (u *upload) isJoined(ctx context.Context) bool {
	object, err := u.Open(ctx, u.object, u.size-1, 2)
	if err != nil {
		return false
	}
	defer object.Close()
	end, err := io.ReadAll(object)
	return err == nil && len(end) == 1
}
