package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"weensydb/internal/base/sys/disk"
)

// A Dir is a Store in the directory of that name. Create needs a file system with hard links.
type Dir string

const (
	// temporaryDir holds the files that are being written. List omits it.
	temporaryDir = ".tmp"
	// abandonedAfter is the time without a write after which a temporary file is deleted.
	abandonedAfter = time.Hour
)

func (d Dir) path(name string) string { return disk.Join(string(d), filepath.FromSlash(name)) }

// Create implements Store.
func (d Dir) Create(ctx context.Context, name string, data []byte) error {
	return d.write(ctx, name, bytes.NewReader(data), link)
}

// hardLink is replaced by tests.
var hardLink = os.Link

// link fails with ErrUnconditional on a file system without hard links.
func link(from, to string) error {
	err := hardLink(from, to)
	if errors.Is(err, fs.ErrExist) { // the kernel says so without asking the file system for a link
		spare := from + ".link"
		defer os.Remove(spare)
		if failure := hardLink(from, spare); lacksLinks(failure) {
			err = failure
		}
	}
	if lacksLinks(err) {
		return fmt.Errorf("the file system has no hard links (%v): %w", errors.Unwrap(err), ErrUnconditional)
	}
	return err
}

func lacksLinks(err error) bool {
	const invalidFunction = syscall.Errno(1) // what Windows returns for FAT
	return errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EPERM) || errors.Is(err, invalidFunction)
}

// Upload implements Store.
func (d Dir) Upload(ctx context.Context, name string, data io.Reader, _ int64) error {
	d.removeAbandoned()
	return d.write(ctx, name, data, disk.Rename)
}

// write fills a temporary file, and then gives it its name with publish.
func (d Dir) write(ctx context.Context, name string, data io.Reader, publish func(from, to string) error) error {
	path := d.path(name)
	for _, dir := range []string{d.path(temporaryDir), disk.Parent(path)} {
		if err := disk.MakeDir(dir); err != nil {
			return err
		}
	}
	file, err := os.CreateTemp(d.path(temporaryDir), "")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	if strings.HasSuffix(name, "/"+verifiedName) {
		file.Chmod(0o644) // root may write it, and the archiver's user reads it; some file systems have no modes
	}
	if _, err = io.Copy(file, data); err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close(), ctx.Err()); err != nil {
		return err
	}
	err = publish(file.Name(), path)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	// An existing file may be from an attempt that did not sync the directory.
	if failure := disk.SyncDir(disk.Parent(path)); failure != nil {
		return failure
	}
	return err
}

// removeAbandoned deletes the temporary files of processes that were killed.
func (d Dir) removeAbandoned() {
	entries, _ := os.ReadDir(d.path(temporaryDir))
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > abandonedAfter {
			os.Remove(d.path(temporaryDir + "/" + entry.Name()))
		}
	}
}

// Open implements Store.
func (d Dir) Open(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	file, err := disk.OpenShared(d.path(name))
	if err != nil {
		return nil, err
	}
	return readCloser{io.NewSectionReader(file, offset, length), file}, nil
}

type readCloser struct {
	io.Reader
	io.Closer
}

// List implements Store.
func (d Dir) List(ctx context.Context, dir, after string) iter.Seq2[string, error] {
	return listSorted(ctx, after, func() ([]string, error) { return d.names(dir) })
}

// listSorted returns the names from read as a listing.
func listSorted(ctx context.Context, after string, read func() ([]string, error)) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		names, err := read()
		if err = errors.Join(err, ctx.Err()); err != nil {
			yield("", err)
			return
		}
		names = slices.DeleteFunc(names, func(name string) bool {
			return name <= after || strings.HasPrefix(name, ".") || disk.IsVolumeEntry(name)
		})
		slices.Sort(names)
		for _, name := range names {
			if !yield(name, nil) {
				return
			}
		}
	}
}

func (d Dir) names(dir string) ([]string, error) {
	file, err := os.Open(d.path(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer file.Close()
	return file.Readdirnames(0)
}

// Delete implements Store.
func (d Dir) Delete(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := os.Remove(d.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
