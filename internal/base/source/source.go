// Package source gives the laboratory's course the source files that it shows.
//
// A package can embed only files in and below its own directory. Each tree that the course quotes
// therefore has a source.go, which registers its files here and exports nothing.
package source

import (
	"embed"
	"io/fs"
	"strings"
)

type tree struct {
	dir   string
	files embed.FS
}

var trees []tree

// Register adds the files of a directory of the repository. Only init functions may call it.
func Register(dir string, files embed.FS) { trees = append(trees, tree{dir, files}) }

// Read returns a registered file by its path in the repository.
func Read(path string) ([]byte, error) {
	for _, t := range trees {
		if name, ok := strings.CutPrefix(path, t.dir+"/"); ok {
			return t.files.ReadFile(name)
		}
	}
	return nil, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
}
