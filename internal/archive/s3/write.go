package s3

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"io"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"weensydb/internal/chans"
)

// sums returns the checksums of a request's body. A bucket with Object Lock requires the MD5.
func sums(data []byte) (md5Base64, sha256Hex string) {
	short, long := md5.Sum(data), sha256.Sum256(data)
	return base64.StdEncoding.EncodeToString(short[:]), hex.EncodeToString(long[:])
}

// put is one PUT, whatever the size. PutObject of minio.Client would send a large object in parts, and omit
// the condition.
func (b *Bucket) put(ctx context.Context, name string, data []byte, options minio.PutObjectOptions) error {
	options.DisableContentSha256 = true // no signatures of chunks, because the request has the hash
	md5Base64, sha256Hex := sums(data)
	_, err := b.core.PutObject(ctx, b.name, b.prefix+name, bytes.NewReader(data), int64(len(data)), md5Base64, sha256Hex, options)
	return err
}

// Create implements archive.Store.
func (b *Bucket) Create(ctx context.Context, name string, data []byte) error {
	var options minio.PutObjectOptions
	options.SetMatchETagExcept("*")
	for attempt := 1; ; attempt++ {
		err := b.put(ctx, name, data, options)
		// A conflict means that another request for the name was in progress, and says nothing about its result.
		conflict := minio.ToErrorResponse(err).StatusCode == http.StatusConflict
		if !conflict || attempt == attempts || !chans.Sleep(ctx, retryPause) {
			return b.explain(name, err)
		}
	}
}

// partSize returns the size of a part, which is numbered from 1. S3 allows 10,000 parts of 5 MiB to 5 GiB,
// so these sizes suffice for almost 8 TiB.
func partSize(number int) int64 { return 8 << 20 << (number / 1000) }

// readPart replaces the content of part. last reports that data has ended.
func readPart(part *bytes.Buffer, data io.Reader, number int) (last bool, err error) {
	part.Reset()
	if _, err = io.CopyN(part, data, partSize(number)); err == io.EOF {
		return true, nil
	}
	return false, err
}

// Upload implements archive.Store. It holds one part in memory.
func (b *Bucket) Upload(ctx context.Context, name string, data io.Reader) error {
	var part bytes.Buffer
	last, err := readPart(&part, data, 1)
	if err != nil {
		return err
	}
	if last {
		return b.explain(name, b.put(ctx, name, part.Bytes(), minio.PutObjectOptions{}))
	}
	key := b.prefix + name
	id, err := b.core.NewMultipartUpload(ctx, b.name, key, minio.PutObjectOptions{})
	if err != nil {
		return b.explain(name, err)
	}
	if err = b.uploadParts(ctx, key, id, &part, data); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		b.core.AbortMultipartUpload(ctx, b.name, key, id) // if this fails, a lifecycle rule must remove the parts
	}
	return b.explain(name, err)
}

// uploadParts sends the first part and the rest of data, and completes the upload.
func (b *Bucket) uploadParts(ctx context.Context, key, id string, part *bytes.Buffer, data io.Reader) error {
	var parts []minio.CompletePart
	for number := 1; part.Len() > 0; number++ {
		options := minio.PutObjectPartOptions{DisableContentSha256: true}
		options.Md5Base64, options.Sha256Hex = sums(part.Bytes())
		stored, err := b.core.PutObjectPart(ctx, b.name, key, id, number, bytes.NewReader(part.Bytes()), int64(part.Len()), options)
		if err != nil {
			return err
		}
		parts = append(parts, minio.CompletePart{PartNumber: number, ETag: stored.ETag})
		if _, err = readPart(part, data, number+1); err != nil {
			return err
		}
	}
	_, err := b.core.CompleteMultipartUpload(ctx, b.name, key, id, parts, minio.PutObjectOptions{})
	return err
}
