package dsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"sync"
)

// The file of a Local region starts with a header of PageSize bytes.
const (
	localMagic = "weensydb-dsm 1\n\x00"
	sizeOffset = 16 // of the size of the region: 8 bytes, little-endian
	heldOffset = 24 // of a byte that is 1 between a writer's Lock and Unlock
	headerSize = PageSize
)

// A Local is an attachment to a region of memory that the processes of one machine share. The
// region lasts until it is removed; it may not survive a restart of the machine. The methods may
// be called from any goroutine.
type Local struct {
	name     string
	access   Access
	turn     chan struct{} // full while a goroutine holds or awaits the file lock
	detached chan struct{}

	mu     sync.Mutex
	file   *os.File
	mem    []byte // with the header; nil after Detach
	locked bool
}

func localPath(name string) string { return filepath.Join(localDir(), "weensydb-dsm."+name) }

// CreateLocal creates a region of size zero bytes and attaches it for reading and writing.
// perm says who else may attach it, as for a file but regardless of the umask: 0o600 allows only
// this user, and 0o640 also lets the group read. It must include 0o600. Windows ignores it, and
// has separate regions for each user.
func CreateLocal(name string, size int, perm fs.FileMode) (*Local, error) {
	if err := createLocal(name, size, perm); err != nil {
		return nil, failed("create", name, err)
	}
	return AttachLocal(name, ReadWrite)
}

// createLocal completes the file under another name, so that nobody attaches half a region.
func createLocal(name string, size int, perm fs.FileMode) error {
	switch err := checkName(name); {
	case err != nil:
		return err
	case size <= 0 || size > math.MaxInt-headerSize:
		return fmt.Errorf("%w: size %d", ErrInvalid, size)
	case perm&0o600 != 0o600 || perm&^0o666 != 0:
		return fmt.Errorf("%w: permissions %#o are not between 0600 and 0666", ErrInvalid, uint32(perm))
	}
	if _, err := os.Lstat(localPath(name)); err == nil {
		return errExists // before allocating; Link decides a race
	}
	file, err := os.CreateTemp(localDir(), "weensydb-dsm-new-")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	_, err = file.Write(binary.LittleEndian.AppendUint64([]byte(localMagic), uint64(size)))
	if err := errors.Join(err, allocate(file, int64(headerSize+size)), file.Chmod(perm), file.Close()); err != nil {
		return err
	}
	if err = os.Link(file.Name(), localPath(name)); errors.Is(err, fs.ErrExist) {
		return errExists
	}
	return err
}

// AttachLocal maps an existing region into this process.
func AttachLocal(name string, access Access) (*Local, error) {
	l := &Local{name: name, access: access, turn: make(chan struct{}, 1), detached: make(chan struct{})}
	if err := l.open(); err != nil {
		return nil, failed("attach", name, err)
	}
	return l, nil
}

func (l *Local) open() (err error) {
	if err := checkAttach(l.name, l.access); err != nil {
		return err
	}
	flag := os.O_RDONLY
	if l.access == ReadWrite {
		flag = os.O_RDWR
	}
	if l.file, err = os.OpenFile(localPath(l.name), flag|openPlainFile, 0); errors.Is(err, fs.ErrNotExist) {
		return errNoRegion
	} else if err != nil {
		return err
	}
	length, err := checkLocalFile(l.file)
	if err == nil {
		l.mem, err = mapFile(l.file, length, l.access)
	}
	if err != nil {
		l.file.Close()
	}
	return err
}

// checkLocalFile returns the length of the file, if that agrees with its header.
func checkLocalFile(file *os.File) (int, error) {
	info, err := file.Stat()
	if err != nil {
		return 0, err
	}
	corrupt := fmt.Errorf("%w: %s", ErrCorrupt, file.Name())
	if !info.Mode().IsRegular() || info.Size() <= headerSize || info.Size() > math.MaxInt {
		return 0, corrupt
	}
	var header [heldOffset]byte
	if _, err := file.ReadAt(header[:], 0); err != nil {
		return 0, err
	}
	if string(header[:sizeOffset]) != localMagic || binary.LittleEndian.Uint64(header[sizeOffset:]) != uint64(info.Size()-headerSize) {
		return 0, corrupt
	}
	return int(info.Size()), nil
}

// RemoveLocal removes the name of a region. Its attachments keep working, and its memory is freed
// when the last one is detached. On Windows, removing an attached region fails.
func RemoveLocal(name string) error {
	err := checkName(name)
	if err == nil {
		err = os.Remove(localPath(name))
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = errNoRegion
	}
	return failed("remove", name, err)
}

// Bytes returns the shared memory, or nil after Detach. It is aligned to PageSize, so it can be used
// with package sync/atomic. Writing to it through a read-only attachment, or using it after
// Detach, is a segmentation fault.
func (l *Local) Bytes() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mem == nil {
		return nil
	}
	return l.mem[headerSize:]
}

// Detach unmaps the region, and ends the calls of Lock that wait. If the lock is held, it is
// abandoned as if the process had died. Further calls do nothing.
func (l *Local) Detach() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mem == nil {
		return nil
	}
	close(l.detached)
	err := errors.Join(unmapFile(l.mem), l.closeFile())
	l.mem, l.locked = nil, false
	return failed("detach", l.name, err)
}
