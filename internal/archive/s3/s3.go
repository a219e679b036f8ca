// Package s3 is the archive.Store of a bucket in Amazon S3 or a compatible service.
//
// minio-go signs the requests, and repeats those that fail with a network error, a timeout, throttling or a
// server error. This package adds what the archive needs beyond that: it repeats a conditional write after a
// conflict, resumes a broken download, and ends a request that makes no progress.
package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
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
	// Stall is the time without progress after which a request fails. The default is 30 seconds.
	Stall time.Duration
}

// A Bucket holds objects under one path.
type Bucket struct {
	core   *minio.Core
	name   string
	prefix string // empty, or with a final slash
}

const (
	attempts   = 5 // of a request
	retryPause = 200 * time.Millisecond
)

// Open checks the configuration, and selects the credentials. It sends no request to the bucket.
func Open(c Config) (*Bucket, error) {
	name, dir, _ := strings.Cut(strings.TrimPrefix(c.URL, Scheme), "/")
	if strings.Contains(c.URL, "@") { // not quoted, because it may have a secret
		return nil, errors.New("the URL must be s3://BUCKET/PATH, without credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	if s3utils.CheckValidBucketName(name) != nil || strings.Contains(name, ":") {
		return nil, fmt.Errorf("%q is not the name of a bucket: write s3://BUCKET/PATH, and give a host with --s3-endpoint", name)
	}
	endpoint, err := url.Parse(cmp.Or(c.Endpoint, "https://s3.amazonaws.com"))
	if err != nil || !isOrigin(endpoint) {
		return nil, errors.New("--s3-endpoint must be https://HOST or http://HOST, with an optional port")
	}
	secure := endpoint.Scheme == "https"
	transport, err := newTransport(secure, cmp.Or(c.Stall, 30*time.Second))
	if err != nil {
		return nil, err
	}
	keys, err := findCredentials(c)
	if err != nil {
		return nil, err
	}
	options := &minio.Options{Creds: keys, Secure: secure, Region: c.Region, Transport: transport, MaxRetries: attempts}
	core, err := minio.NewCore(endpoint.Host, options)
	if err != nil {
		return nil, err
	}
	prefix := strings.TrimPrefix(path.Clean("/"+dir)+"/", "/")
	return &Bucket{core: core, name: name, prefix: strings.TrimPrefix(prefix, "/")}, nil
}

func isOrigin(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return isHTTP && u.Host != "" && u.User == nil && strings.Trim(u.Path, "/") == "" && u.RawQuery == ""
}

func newTransport(secure bool, stall time.Duration) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	transport.MaxIdleConnsPerHost = 64 // for the reads that run ahead
	transport.IdleConnTimeout = stall / 2
	transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := (&net.Dialer{Timeout: stall}).DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &stallConn{conn, stall}, nil
	}
	return transport, nil
}

// A stallConn fails after a time in which it has neither read nor written.
type stallConn struct {
	net.Conn
	stall time.Duration
}

func (c *stallConn) Read(to []byte) (int, error) {
	c.SetDeadline(time.Now().Add(c.stall))
	return c.Conn.Read(to)
}

func (c *stallConn) Write(data []byte) (int, error) {
	c.SetDeadline(time.Now().Add(c.stall))
	return c.Conn.Write(data)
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
		for object := range b.core.ListObjectsIter(ctx, b.name, options) {
			name, isDir := strings.CutSuffix(strings.TrimPrefix(object.Key, options.Prefix), "/")
			err := object.Err
			switch {
			case err != nil:
			case name == "" || isDir && name <= after: // consoles create an empty object for a directory
				continue
			case isDir:
			case name <= last:
				err = errors.New("the service does not list objects in ascending order, which an archive needs")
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

// Delete implements archive.Store.
func (b *Bucket) Delete(ctx context.Context, name string) error {
	err := b.explain(name, b.core.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{}))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
