package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io/fs"
	"net/http"

	"github.com/minio/minio-go/v7"

	"weensydb/internal/archive"
	"weensydb/internal/base/chans"
)

// sums returns the checksums of a request's body. A bucket with Object Lock requires the MD5.
func sums(data []byte) (md5Base64, sha256Hex string) {
	short, long := md5.Sum(data), sha256.Sum256(data)
	return base64.StdEncoding.EncodeToString(short[:]), hex.EncodeToString(long[:])
}

// putOptions returns those of each request that begins an object.
func (b *Bucket) putOptions() minio.PutObjectOptions {
	return minio.PutObjectOptions{ServerSideEncryption: b.encryption}
}

// put is one PUT, whatever the size. PutObject of minio.Client would send a large object in parts, and omit
// the condition.
func (b *Bucket) put(ctx context.Context, name string, data []byte, options minio.PutObjectOptions) error {
	options.DisableContentSha256 = true // no signatures of chunks, because the request has the hash
	md5Base64, sha256Hex := sums(data)
	return retryThrottled(ctx, func() error {
		_, err := b.core.PutObject(ctx, b.name, b.prefix+name, bytes.NewReader(data), int64(len(data)), md5Base64, sha256Hex, options)
		return err
	})
}

// Create implements archive.Store.
func (b *Bucket) Create(ctx context.Context, name string, data []byte) error {
	options := b.putOptions()
	options.SetMatchETagExcept("*")
	for attempt := 1; ; attempt++ {
		err := b.put(ctx, name, data, options)
		response := minio.ToErrorResponse(err)
		notImplemented := response.Code == minio.NotImplemented || response.StatusCode == http.StatusNotImplemented
		switch {
		case notImplemented && b.encryption != nil:
			return fmt.Errorf("%w: either the service lacks --s3-sse, or %w", b.explain(name, err), archive.ErrUnconditional)
		case notImplemented:
			return fmt.Errorf("%w: %w", b.explain(name, err), archive.ErrUnconditional)
		case response.Code == "ObjectLockedByBucketPolicy": // Cloudflare R2 checks its lock before the condition
			return b.explain(name, fs.ErrExist)
		}
		// A conflict means that another request for the name was in progress, and says nothing about its result.
		conflict := response.StatusCode == http.StatusConflict
		if !conflict || attempt == attempts || !chans.Sleep(ctx, retryPause) {
			return b.explain(name, err)
		}
	}
}
