package archive

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"filippo.io/age"

	"weensydb/internal/base/sys/disk"
)

const (
	formatName   = "FORMAT"
	holdName     = "HOLD"
	formatPrefix = "weensydb archive "
	formatLine   = formatPrefix + "1"
	formatText   = formatLine + "\n"
)

// The errors of a Store that cannot serve as an archive.
var (
	ErrNoArchive     = errors.New("there is no archive")
	ErrFormat        = errors.New("the object FORMAT is not that of an archive that this version can read")
	ErrOccupied      = errors.New("it holds other files, and is not an archive")
	ErrUnconditional = errors.New("the store lacks conditional writes, so two archivers could overwrite each other's " +
		"segments; if only one archiver ever runs, add --single-writer")

	ErrUnsuitable = errors.New("an archive in this store could not be restored")
	ErrUnordered  = fmt.Errorf("%w: it does not list objects in ascending order after a given name", ErrUnsuitable)
	ErrNoRanges   = fmt.Errorf("%w: it ignores the range of a read", ErrUnsuitable)
)

// Check returns nil if s holds an archive that this version can read.
func Check(ctx context.Context, s Store) error {
	text, err := readRange(ctx, s, formatName, 64)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return explainNoFormat(ctx, s)
	case err != nil:
		return err
	case strings.TrimSpace(string(text)) == formatLine:
		return nil
	case strings.HasPrefix(string(text), formatPrefix):
		return fmt.Errorf("%w: it has version %q", ErrFormat, strings.TrimSpace(string(text[len(formatPrefix):])))
	}
	return ErrFormat
}

var errLostFormat = &DamageError{formatName, fmt.Sprintf("%s: create it with the line %q", missing, formatLine)}

// explainNoFormat returns errLostFormat if s has segments, and otherwise ErrNoArchive.
func explainNoFormat(ctx context.Context, s Store) error {
	identities, err := Identities(ctx, s)
	switch {
	case err != nil:
		return err
	case len(identities) > 0:
		return errLostFormat
	}
	return ErrNoArchive
}

// Prepare creates an archive in s, unless there is one, and tests what a restore needs from s. Without
// singleWriter, it also tests that s refuses to create an object twice. With it, later writes must go through
// SingleWriter.
func Prepare(ctx context.Context, s Store, singleWriter bool) error {
	_, isDir := s.(Dir)
	_, isPinned := s.(*pinnedDir)
	if singleWriter {
		s = SingleWriter(s)
	}
	if err := Ensure(ctx, s); err != nil {
		return err
	}
	switch err := s.Create(ctx, formatName, []byte(formatText)); {
	case err == nil && !singleWriter:
		return ErrUnconditional
	case err != nil && !errors.Is(err, fs.ErrExist):
		return err
	}
	if isDir || isPinned { // this package sorts their names and reads their ranges itself
		return nil
	}
	return probe(ctx, s)
}

// Ensure creates an archive in s, unless there is one.
func Ensure(ctx context.Context, s Store) error {
	err := Check(ctx, s)
	if errors.Is(err, ErrNoArchive) || errors.Is(err, errLostFormat) {
		return create(ctx, s)
	}
	return err
}

func create(ctx context.Context, s Store) error {
	for name, err := range s.List(ctx, "", "") {
		if err != nil {
			return err
		}
		ours := name == formatName || name == holdName || isIdentity(name)
		if !ours && !disk.IsVolumeEntry(name) {
			return ErrOccupied
		}
	}
	if err := s.Create(ctx, formatName, []byte(formatText)); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// isIdentity reports whether name is the identity of a database, as wire.FormatIdentity writes it.
func isIdentity(name string) bool {
	return len(name) == 16 && strings.Trim(name, "0123456789abcdef") == ""
}

// Identities returns the databases that have segments in s, in ascending order.
func Identities(ctx context.Context, s Store) ([]string, error) {
	var identities []string
	for name, err := range s.List(ctx, "", "") {
		if err != nil {
			return nil, err
		}
		if !isIdentity(name) {
			continue
		}
		first, err := (&Database{Store: s, Identity: name}).First(ctx)
		if err != nil {
			return nil, err
		}
		if first != 0 {
			identities = append(identities, name)
		}
	}
	slices.Sort(identities)
	return identities, nil
}

// A Database is the part of an archive that belongs to one database. It is safe for concurrent use.
type Database struct {
	Store    Store
	Identity string
	Keys     []age.Identity // for reading encrypted bodies and bases
}

func (d *Database) name(rest string) string { return d.Identity + "/" + rest }

const verifiedName = "verified"

// SetVerified records the time of a successful verification.
func (d *Database) SetVerified(ctx context.Context, t time.Time) error {
	line := strings.NewReader(t.UTC().Format(time.RFC3339) + "\n")
	return d.Store.Upload(ctx, d.name(verifiedName), line, line.Size())
}

// Verified returns the time of the last successful verification, or the zero time if none is known.
func (d *Database) Verified(ctx context.Context) (time.Time, error) {
	text, err := readRange(ctx, d.Store, d.name(verifiedName), 64)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return time.Time{}, err
	}
	t, _ := time.Parse(time.RFC3339, strings.TrimSpace(string(text)))
	return t, nil
}

// A DamageError says that an object is missing, corrupt or not from this archive. Unlike other errors of
// a Store, it does not go away when the request is repeated.
type DamageError struct {
	Name    string
	Problem string // follows the name: "is truncated"
}

func (e *DamageError) Error() string { return "the object " + e.Name + " " + e.Problem }

// IsDamage reports whether err is a *DamageError.
func IsDamage(err error) bool {
	_, ok := errors.AsType[*DamageError](err)
	return ok
}

const missing = "is missing"

// damageIfMissing converts the error of an object that should exist.
func damageIfMissing(name string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return &DamageError{name, missing}
	}
	return err
}

// numberName returns the name of a segment or an index within its directory. Such names sort by number.
func numberName(n uint64) string { return fmt.Sprintf("%012d", n) }

// parseNumber is the inverse of numberName.
func parseNumber(name string) (uint64, bool) {
	n, err := strconv.ParseUint(name, 10, 64)
	return n, err == nil && len(name) == 12
}

// TimeText formats Unix milliseconds for messages, in the local zone.
func TimeText(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02T15:04:05.000Z07:00") }
