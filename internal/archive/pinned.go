package archive

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"strings"
	"sync/atomic"

	"weensydb/internal/base/sys/disk"
)

// pinPrefix begins the name of an empty directory at the top of an archive. The rest of the name is random.
const pinPrefix = ".pin-"

// ErrVanished says that the path of a pinned directory leads to another directory, or to none.
var ErrVanished = errors.New("the archive's directory has vanished or was replaced")

// Pin returns a Store that stays with the first archive that it finds or creates in d. While the path leads
// elsewhere, as when a file system is unmounted, all requests fail with ErrVanished. A Dir would continue on the
// disk beneath the mount point.
func Pin(d Dir) Store { return &pinnedDir{dir: d} }

// A pinnedDir recognizes its directory by an entry with a unique name. FORMAT would not do, because there may be
// another archive beneath the mount point, and a device number can change with each mount.
type pinnedDir struct {
	dir Dir
	pin atomic.Pointer[string] // the path of that entry, once there is an archive
}

// check sets the pin as soon as there is an archive, and from then on looks for it.
func (p *pinnedDir) check(ctx context.Context) error {
	pin := p.pin.Load()
	if pin == nil {
		if Check(ctx, p.dir) != nil {
			return nil
		}
		return p.setPin()
	}
	_, err := os.Stat(*pin)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w; mount it again, or restart the archiver", p.dir, ErrVanished)
	}
	return err
}

func (p *pinnedDir) setPin() error {
	names, err := p.dir.names("")
	if err != nil {
		return err
	}
	pin := p.dir.path(pinPrefix + rand.Text())
	for _, name := range names {
		if strings.HasPrefix(name, pinPrefix) {
			pin = p.dir.path(name)
		}
	}
	if err := disk.MakeDir(pin); err != nil {
		return err
	}
	p.pin.CompareAndSwap(nil, &pin)
	return nil
}

// guard makes a request, whose result counts only if the directory was there before and after it.
func (p *pinnedDir) guard(ctx context.Context, request func() error) error {
	if err := p.check(ctx); err != nil {
		return err
	}
	result := request()
	if err := p.check(ctx); err != nil {
		return err
	}
	return result
}

func (p *pinnedDir) Create(ctx context.Context, name string, data []byte) error {
	return p.guard(ctx, func() error { return p.dir.Create(ctx, name, data) })
}

func (p *pinnedDir) Upload(ctx context.Context, name string, data io.Reader, size int64) error {
	return p.guard(ctx, func() error { return p.dir.Upload(ctx, name, data, size) })
}

func (p *pinnedDir) Delete(ctx context.Context, name string) error {
	return p.guard(ctx, func() error { return p.dir.Delete(ctx, name) })
}

func (p *pinnedDir) Open(ctx context.Context, name string, offset, length int64) (object io.ReadCloser, err error) {
	err = p.guard(ctx, func() (err error) {
		object, err = p.dir.Open(ctx, name, offset, length)
		return err
	})
	if err != nil && object != nil {
		object.Close()
		return nil, err
	}
	return object, err
}

func (p *pinnedDir) List(ctx context.Context, dir, after string) iter.Seq2[string, error] {
	return listSorted(ctx, after, func() (names []string, err error) {
		err = p.guard(ctx, func() (err error) {
			names, err = p.dir.names(dir)
			return err
		})
		return names, err
	})
}
