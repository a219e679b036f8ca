package storage

import (
	"encoding/json"
	"errors"
	"io/fs"

	"weensydb/internal/engine"
	"weensydb/internal/storage/wal"
)

// markName is the side file with a markFile.
const markName = "birth"

// A Mark is what a member keeps to notice that its directory is an old copy.
type Mark struct {
	// Generation grows with each Mark. Peers has the highest that each other member has reported.
	Generation uint64            `json:"generation"`
	Peers      map[uint64]uint64 `json:"peers,omitempty"`

	// Copied says that the directory may be an old copy.
	Copied bool `json:"copied,omitempty"`
}

// A markFile names the file that contains it. That is false in a copy of the file, and also if an older content
// was written over it.
type markFile struct {
	Birth uint64 `json:"birth"` // see disk.Birth; 0 if the file system has none
	Mark
}

func birthOf(f wal.File) uint64 {
	if f, ok := f.(interface{ Birth() uint64 }); ok {
		return f.Birth()
	}
	return 0
}

// ReadMark returns the last Mark, which is zero if there is none. Copied is also set if the file is not the one
// that WriteMark has written.
func (s *Storage) ReadMark() Mark {
	f, err := s.dir.Open(markName)
	if err != nil {
		return Mark{Copied: !errors.Is(err, fs.ErrNotExist)}
	}
	defer f.Close()
	stored, err := readSideFile[markFile](s.dir, markName)
	isOriginal := err == nil && stored.Birth == birthOf(f)
	stored.Copied = stored.Copied || !isOriginal
	return stored.Mark
}

// WriteMark replaces the Mark durably.
func (s *Storage) WriteMark(m Mark) error {
	return engine.ReplaceFileWith(s.dir, markName, func(f wal.File) []byte {
		line, _ := json.Marshal(markFile{birthOf(f), m}) // it has only numbers
		return []byte(sideFileText(string(line)))
	})
}
