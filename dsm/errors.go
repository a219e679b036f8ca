package dsm

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"weensydb/internal/base/errs"
)

// Errors, for errors.Is. A region that is missing or was removed is fs.ErrNotExist, a name that is
// taken fs.ErrExist, and a Local region that the user may not open fs.ErrPermission. The errors of
// package client are passed on.
var (
	// ErrInvalid means that a name, a size or an offset is not valid. A name has 1 to 100 ASCII
	// letters, digits, dots, hyphens and underscores.
	ErrInvalid = errors.New("invalid argument")

	// ErrReadOnly is a write through a read-only attachment, or in a View.
	ErrReadOnly = errors.New("read-only access")

	// ErrTooLarge means that an update changes more than MaxUpdatePages. Nothing was changed.
	ErrTooLarge = errors.New("the update is too large")

	// ErrDetached is the use of a region after Detach.
	ErrDetached = errors.New("the region is detached")

	// ErrCorrupt means that the keys or the file of a region hold something else.
	ErrCorrupt = errors.New("not a valid region")
)

// These are errors of package fs, with texts about regions.
var (
	errNoRegion = errs.Detail(fs.ErrNotExist, "the region does not exist")
	errRemoved  = errs.Detail(fs.ErrNotExist, "the region was removed")
	errExists   = errs.Detail(fs.ErrExist, "the region already exists")
)

// Access says whether an attachment may write.
type Access uint8

// The kinds of access.
const (
	ReadOnly Access = iota
	ReadWrite
)

const maxName = 100

func checkName(name string) error {
	invalid := func(c rune) bool {
		return !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '.' || c == '-' || c == '_')
	}
	if name == "" || len(name) > maxName || strings.ContainsFunc(name, invalid) {
		return fmt.Errorf("%w: a name has 1 to %d ASCII letters, digits, dots, hyphens and underscores", ErrInvalid, maxName)
	}
	return nil
}

func checkAttach(name string, access Access) error {
	if access != ReadOnly && access != ReadWrite {
		return fmt.Errorf("%w: access %d", ErrInvalid, access)
	}
	return checkName(name)
}

// failed adds the operation and the region's name to err, unless that is nil.
func failed(op, name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("dsm: %s %.100q: %w", op, name, err)
}
