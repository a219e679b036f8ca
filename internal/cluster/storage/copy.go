package storage

import (
	"encoding/json"
	"errors"
	"io/fs"

	"weensydb/internal/engine"
	"weensydb/stable"
)

// birthName is the side file with a birthMark.
const birthName = "birth"

// A birthMark names the file that contains it. It is false in a copy of that file, and also if an older
// content was written over the file.
type birthMark struct {
	Birth uint64 `json:"birth"` // see disk.Birth; 0 if the file system has none
}

func birthOf(f stable.File) birthMark {
	if f, ok := f.(interface{ Birth() uint64 }); ok {
		return birthMark{f.Birth()}
	}
	return birthMark{}
}

// IsCopy reports whether the directory may have been copied or moved since the last MarkOriginal.
func (s *Storage) IsCopy() bool {
	f, err := s.dir.Open(birthName)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	mark, err := readSideFile[birthMark](s.dir, birthName)
	return err != nil || mark != birthOf(f)
}

// MarkOriginal declares the present files to be the member's own, and all earlier copies of them to be old.
func (s *Storage) MarkOriginal() error {
	return engine.ReplaceFileWith(s.dir, birthName, func(f stable.File) []byte {
		line, _ := json.Marshal(birthOf(f)) // it has only a number
		return []byte(sideFileText(string(line)))
	})
}
