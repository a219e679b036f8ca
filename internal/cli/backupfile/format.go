package backupfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
)

// ErrOtherFormat marks a file that is recognized as something other than a backup.
var ErrOtherFormat = errors.New("not a backup")

// A Format is what the first bytes of a file say that it is.
type Format struct {
	what   string
	advice string
}

// The formats that commands read. Unknown includes files that are too short to tell.
var (
	Unknown = Format{}
	Binary  = Format{what: "a backup"}
	Export  = Format{"an export", "load it into a running server with 'weensydb import'"}
)

// containers are the formats in which a backup or an export is commonly stored.
var containers = []struct {
	magic  string
	format Format
}{
	{"\x1f\x8b", compressed("gzip")},
	{"\x28\xb5\x2f\xfd", compressed("zstd")},
	{"\xfd7zXZ\x00", compressed("xz")},
	{"BZh", compressed("bzip2")},
	{"\x04\x22\x4d\x18", compressed("lz4")},
	{"PK\x03\x04", Format{"a zip archive", "extract it first"}},
	{"age-encryption", Format{"a file encrypted with age", "decrypt it first"}},
	{files.FailureStart, failure},
	{magic + files.FailureStart, failure},
}

var failure = Format{"the output of a command that has failed", "see the error of that command"}

func compressed(program string) Format {
	return Format{"a file compressed with " + program, "decompress it first, with '" + program + " -d'"}
}

// A backup begins with its magic, and with its version and padding. Either identifies a damaged one.
const (
	magic         = files.BackupMagic
	version       = "\x01\x00\x00\x00\x00\x00\x00\x00"
	raisedVersion = "\x04\x00\x00\x00\x00\x00\x00\x00"
)

// Identify returns the format of source, and a reader of all its bytes.
func Identify(source io.Reader) (Format, io.Reader, error) {
	all := bufio.NewReader(source)
	head, err := all.Peek(len(magic) + len(version))
	if err == io.EOF { // a terminal would wait for more
		return formatOf(head), bytes.NewReader(head), nil
	}
	return formatOf(head), all, err
}

func formatOf(head []byte) Format {
	for _, c := range containers {
		if bytes.HasPrefix(head, []byte(c.magic)) {
			return c.format
		}
	}
	switch rest := string(head[min(len(head), len(magic)):]); {
	case bytes.HasPrefix(head, []byte(magic)), rest == version, rest == raisedVersion:
		return Binary
	case textio.IsObject(bytes.TrimPrefix(head, []byte(textio.BOM))):
		return Export
	}
	return Unknown
}

// Refusal returns the error of a command that cannot read the named file, because it has format f.
func (f Format) Refusal(name string) error {
	return exit.Refused("%s is %s, %w: %s", name, f.what, ErrOtherFormat, f.advice)
}

// RefuseOtherFormats returns a reader of all of source, unless that is recognized as something other than a backup.
func RefuseOtherFormats(source io.Reader, name string) (io.Reader, error) {
	format, all, err := Identify(source)
	if err == nil && format != Binary && format != Unknown {
		err = format.Refusal(name)
	}
	return all, err
}
