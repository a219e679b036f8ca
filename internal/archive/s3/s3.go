// Package s3 is the archive.Store of a bucket in Amazon S3 or a compatible service.
//
// minio-go signs the requests, and repeats those that fail with a network error, a timeout, throttling or a
// server error. This package adds what the archive needs beyond that: it repeats a conditional write after a
// conflict, retries while it is throttled, resumes a broken download, and ends a request that makes no progress.
package s3

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"weensydb/internal/archive"
	"weensydb/internal/base/chans"
)

// Scheme begins the URL of a bucket.
const Scheme = "s3://"

// Config locates a Bucket.
type Config struct {
	URL      string // s3://BUCKET/PATH
	Endpoint string // the URL of the service; empty for Amazon S3
	Region   string // if empty, the service is asked
	// InstanceRole allows credentials from the metadata service of the machine or container.
	InstanceRole bool
	// VirtualHosted puts the bucket into the host name. The default does so only for the services of Amazon, Google
	// and Alibaba.
	VirtualHosted bool
	CAs           []*x509.Certificate // trusted besides the system's
	Encryption    string              // on the server's side: empty, "AES256" or "aws:kms"
	KMSKey        string              // implies "aws:kms"
	// Stall is the time without progress after which a request fails. The default is 30 seconds.
	Stall time.Duration
}

// A Bucket holds objects under one path.
type Bucket struct {
	core   *minio.Core
	name   string
	prefix string // empty, or with a final slash

	encryption encrypt.ServerSide // or nil
	parts      partLimits

	// Each upload adjusts these for the next one.
	neededPart   atomic.Int64 // the minimum size of a part
	lastPartTime atomic.Int64 // a time.Duration
}

const (
	attempts   = 5 // of a request
	retryPause = 200 * time.Millisecond
	// throttledRounds is how often all attempts are made while the service throttles, which takes about a minute.
	throttledRounds = 12
	throttledPause  = 3 * time.Second
)

// Open checks the configuration, and selects the credentials. It sends no request to the bucket.
func Open(c Config) (*Bucket, error) {
	name, dir, err := ParseURL(c.URL)
	if err != nil {
		return nil, err
	}
	endpoint, err := url.Parse(cmp.Or(c.Endpoint, "https://s3.amazonaws.com"))
	if err != nil || !isOrigin(endpoint) {
		return nil, errors.New("--s3-endpoint must be https://HOST or http://HOST, with an optional port")
	}
	options := &minio.Options{Secure: endpoint.Scheme == "https", Region: c.Region, MaxRetries: attempts}
	switch {
	case len(c.CAs) > 0 && !options.Secure:
		return nil, errors.New("--s3-ca needs an --s3-endpoint with https")
	case c.VirtualHosted && net.ParseIP(endpoint.Hostname()) != nil:
		return nil, errors.New("--s3-virtual-hosted needs a host name in --s3-endpoint, not an IP address")
	case c.VirtualHosted:
		options.BucketLookup = minio.BucketLookupDNS
	}
	prefix := strings.TrimPrefix(path.Clean("/"+dir)+"/", "/")
	b := &Bucket{name: name, prefix: strings.TrimPrefix(prefix, "/"), parts: defaultParts}
	if b.encryption, err = c.encryption(); err != nil {
		return nil, err
	}
	c.Stall = cmp.Or(c.Stall, 30*time.Second)
	if options.Transport, err = newTransport(c); err != nil {
		return nil, err
	}
	if options.Creds, err = findCredentials(c, options.Transport); err != nil {
		return nil, err
	}
	if b.core, err = minio.NewCore(endpoint.Host, options); err != nil {
		return nil, err
	}
	return b, nil
}

// ParseURL splits s3://BUCKET/PATH.
func ParseURL(text string) (name, dir string, err error) {
	name, dir, _ = strings.Cut(strings.TrimPrefix(text, Scheme), "/")
	isBucket := s3utils.CheckValidBucketName(name) == nil && !strings.Contains(name, ":")
	if !isBucket && strings.Contains(text, "@") { // not quoted, because it may have a secret, even one with a slash
		return "", "", errors.New("the URL must be s3://BUCKET/PATH, without credentials: " +
			"set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	if !isBucket {
		return "", "", fmt.Errorf("%q is not the name of a bucket: write s3://BUCKET/PATH, "+
			"and give a host with --s3-endpoint", name)
	}
	return name, dir, nil
}

func (c Config) encryption() (encrypt.ServerSide, error) {
	switch {
	case c.Encryption == "aws:kms" || c.Encryption == "" && c.KMSKey != "":
		return encrypt.NewSSEKMS(c.KMSKey, nil)
	case c.Encryption == "":
		return nil, nil
	case c.Encryption != "AES256":
		return nil, errors.New("--s3-sse must be AES256 or aws:kms")
	case c.KMSKey != "":
		return nil, errors.New("--s3-sse-kms-key needs --s3-sse aws:kms")
	}
	return encrypt.NewSSE(), nil
}

func isOrigin(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return isHTTP && u.Host != "" && u.User == nil && strings.Trim(u.Path, "/") == "" && u.RawQuery == ""
}

func isThrottling(err error) bool {
	response := minio.ToErrorResponse(err)
	return response.StatusCode == http.StatusServiceUnavailable || response.StatusCode == http.StatusTooManyRequests
}

// retryThrottled repeats a request while the service asks for a slower pace. The attempts of minio-go are too
// few for the thousands of requests of a restore, and more of those would also prolong each network failure.
func retryThrottled(ctx context.Context, request func() error) error {
	for round := 1; ; round++ {
		err := request()
		if !isThrottling(err) || round == throttledRounds || !chans.Sleep(ctx, throttledPause) {
			return err
		}
	}
}

// explain names the object in the error of a request, and translates the errors that a Store defines.
func (b *Bucket) explain(name string, err error) error {
	if err == nil {
		return nil
	}
	switch response := minio.ToErrorResponse(err); {
	case response.StatusCode == http.StatusPreconditionFailed:
		err = fs.ErrExist
	case response.Code == minio.NoSuchKey:
		err = fs.ErrNotExist
	case response.Code != "":
		err = fmt.Errorf("%s: %w", response.Code, err)
	}
	return fmt.Errorf("%s%s/%s%s: %w", Scheme, b.name, b.prefix, name, err)
}

// List implements archive.Store.
func (b *Bucket) List(ctx context.Context, dir, after string) iter.Seq2[string, error] {
	options := minio.ListObjectsOptions{Prefix: b.prefix, FetchOwner: new(false)}
	if dir != "" {
		options.Prefix += dir + "/"
	}
	if after != "" {
		options.StartAfter = options.Prefix + after
	}
	return func(yield func(string, error) bool) {
		last := after
		for object := range b.listObjects(ctx, options) {
			name, isDir := strings.CutSuffix(strings.TrimPrefix(object.Key, options.Prefix), "/")
			err := object.Err
			switch {
			case err != nil:
			case name == "" || isDir && name <= after: // consoles create an empty object for a directory
				continue
			case isDir:
			case name <= last:
				err = archive.ErrUnordered
			default:
				last = name
			}
			if !yield(name, b.explain(dir, err)) || err != nil {
				return
			}
		}
		if err := ctx.Err(); err != nil { // minio-go then ends the listing as if it were complete
			yield("", err)
		}
	}
}

// listObjects resumes a listing whose next page is refused by throttling.
func (b *Bucket) listObjects(ctx context.Context, first minio.ListObjectsOptions) iter.Seq[minio.ObjectInfo] {
	return func(yield func(minio.ObjectInfo) bool) {
		options := first
		var highest string // a page has its directories after its objects
		for more := true; more; {
			more = false
			err := retryThrottled(ctx, func() error {
				options.StartAfter = max(options.StartAfter, highest)
				for object := range b.core.ListObjectsIter(ctx, b.name, options) {
					switch {
					case isThrottling(object.Err) && highest > options.StartAfter:
						more = true // after progress, the rounds begin anew
						return nil
					case object.Err != nil:
						return object.Err
					case object.Key == options.StartAfter: // a directory, whose objects sort after its name
					case !yield(object):
						return nil
					}
					highest = max(highest, object.Key)
				}
				return nil
			})
			if err != nil {
				yield(minio.ObjectInfo{Err: err})
			}
		}
	}
}

// Delete implements archive.Store.
func (b *Bucket) Delete(ctx context.Context, name string) error {
	remove := func() error { return b.core.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{}) }
	err := b.explain(name, retryThrottled(ctx, remove))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
