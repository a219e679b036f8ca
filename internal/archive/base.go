package archive

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"weensydb/internal/backend"
)

// A Base describes a backup in an archive. Times are Unix milliseconds.
type Base struct {
	Segment uint64 // all earlier ones were stored before the backup, and have no record after Position
	Began   int64  // the server's clock before the backup
	Nonce   uint32 // makes the name unique

	Position uint64
	Time     int64 // the backup's clock: it has no later record, and lacks the items that had expired by then
	Ended    int64 // the server's clock after the backup; it may lack items that expired before this time
	Stored   int64 // the archiver's clock after the backup
	Items    int64
	Size     int64 // of the object
	Sum      Sum   // of the object
}

func (b *Base) code(c *backend.Codec) {
	backend.Number(c, &b.Segment)
	backend.Number(c, &b.Began)
	backend.Number(c, &b.Nonce)
	backend.Number(c, &b.Position)
	backend.Number(c, &b.Time)
	backend.Number(c, &b.Ended)
	backend.Number(c, &b.Stored)
	backend.Number(c, &b.Items)
	backend.Number(c, &b.Size)
	b.Sum.code(c)
}

const (
	baseDir        = "base"
	baseTimeLayout = "20060102T150405Z"
)

func (b *Base) name() string {
	return fmt.Sprintf("%s-%s-%08x", numberName(b.Segment), time.UnixMilli(b.Began).UTC().Format(baseTimeLayout), b.Nonce)
}

// parseBaseName returns a Base with its Segment, and with Began rounded down to a second.
func parseBaseName(name string) (b Base, ok bool) {
	parts := strings.Split(name, "-")
	if len(parts) != 3 {
		return b, false
	}
	segment, ok := parseNumber(parts[0])
	began, err := time.Parse(baseTimeLayout, parts[1])
	return Base{Segment: segment, Began: began.UnixMilli()}, ok && err == nil
}

// BaseName returns the name of the object of b.
func (d *Database) BaseName(b Base) string { return d.name(baseDir + "/" + b.name()) }

// CheckBase returns a *DamageError if the object of b is missing.
func (d *Database) CheckBase(ctx context.Context, b Base) error {
	_, err := readRange(ctx, d.Store, d.BaseName(b), 1)
	return damageIfMissing(d.BaseName(b), err)
}

// A digest counts and hashes the bytes that are written to it.
type digest struct {
	hash hash.Hash
	size int64
}

func newDigest() *digest { return &digest{hash: sha256.New()} }

func (d *digest) Write(data []byte) (int, error) {
	d.size += int64(len(data))
	return d.hash.Write(data)
}

func (d *digest) sum() Sum { return Sum(d.hash.Sum(nil)) }

// UploadBase stores the backup that write produces, unless write fails. b must have the Segment and Began,
// and receives the Nonce, Size and Sum. Until then, its Size is an estimate, or 0.
func (d *Database) UploadBase(ctx context.Context, b *Base, to Recipients, write func(io.Writer) error) error {
	reader, writer := io.Pipe()
	b.Nonce = rand.Uint32()
	name := d.BaseName(*b)
	estimate := b.Size
	uploaded := make(chan error, 1)
	go func() {
		err := d.Store.Upload(ctx, name, reader, estimate)
		reader.CloseWithError(err)
		uploaded <- err
	}()
	object := newDigest()
	plain, err := to.encrypt(io.MultiWriter(writer, object))
	if err == nil {
		err = write(plain)
	}
	if err == nil {
		err = plain.Close()
	}
	if err != nil {
		writer.CloseWithError(fmt.Errorf("the backup is incomplete: %v", err)) // err itself may be io.EOF
	}
	writer.Close()
	b.Size, b.Sum = object.size, object.sum()
	failure := <-uploaded
	if err == nil && failure != nil {
		d.Store.Delete(ctx, name) // only the reply may have been lost; if this fails too, retention deletes the object
	}
	return cmp.Or(err, failure)
}

// A baseReader reads the object of a base, and returns a *DamageError instead of io.EOF unless it matches.
type baseReader struct {
	object io.Reader
	name   string
	base   Base
	digest *digest
	err    error // of the last read
}

func (r *baseReader) Read(to []byte) (n int, _ error) {
	if r.err != nil {
		return 0, r.err
	}
	n, r.err = r.object.Read(to)
	r.digest.Write(to[:n])
	switch {
	case r.err != io.EOF:
	case r.digest.size < r.base.Size:
		r.err = &DamageError{r.name, errTruncated.Error()}
	case r.digest.sum() != r.base.Sum:
		r.err = &DamageError{r.name, "is damaged, or is another backup"}
	}
	return n, r.err
}

// ReadBase passes the backup of a base to read, and then verifies the whole object. What read has seen is valid
// only if the result is nil. recipients are those of the run. With a nil read, no key is needed.
func (d *Database) ReadBase(ctx context.Context, b Base, recipients []string, read func(backup io.Reader) error) error {
	name := d.BaseName(b)
	object, err := d.Store.Open(ctx, name, 0, b.Size+1)
	if err != nil {
		return damageIfMissing(name, err)
	}
	defer object.Close()
	checked := &baseReader{object: object, name: name, base: b, digest: newDigest()}
	if read != nil {
		var plain io.Reader
		plain, err = d.decrypt(bufio.NewReader(checked), recipients) // blocks bypass so small a buffer
		if _, noKey := errors.AsType[*KeyError](err); noKey {
			return err
		}
		if err == nil {
			err = read(plain)
		}
	}
	// If read has failed, damage to the object is the better explanation.
	_, damage := io.Copy(io.Discard, contextReader{ctx, checked})
	return cmp.Or(damage, err)
}

// A contextReader fails once its context has ended.
type contextReader struct {
	ctx context.Context
	io.Reader
}

func (r contextReader) Read(to []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.Reader.Read(to)
}
