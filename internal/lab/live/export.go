package live

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/lab/course"
	"weensydb/trace"
)

// siteMarker is the file by which Export recognizes its own directories. It is written first.
const siteMarker = "data/weensydb-chapters.js"

// Export writes the course as a static site:
//
//	index.html      the page of the course
//	data/NAME.js    what that page would request from the server, as scripts; see course/static.js
//	runs/NAME.html  the scenarios to which lessons link, each as a self-contained page
//
// It refuses a directory that has other content and no earlier export, and deletes nothing.
func Export(ctx context.Context, dir string, program Program) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	hasContent := slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return !strings.HasPrefix(e.Name(), ".") && !disk.IsVolumeEntry(e.Name()) // not just .git
	})
	if _, err := os.Stat(filepath.Join(dir, siteMarker)); err != nil && hasContent {
		return fmt.Errorf("%q is not empty, and has no earlier export; choose a new directory", dir)
	}
	if err := exportData(dir, "weensydb-chapters", course.Chapters()); err != nil {
		return err
	}
	if err := exportData(dir, "terms", course.Terms()); err != nil {
		return err
	}
	for _, l := range course.Lessons() {
		if err := exportLesson(ctx, dir, l, program); err != nil {
			return err
		}
	}
	var page bytes.Buffer
	if err := coursePage(true).Write(&page); err != nil {
		return err
	}
	return exportFile(dir, "index.html", page.Bytes())
}

func exportLesson(ctx context.Context, dir string, l *course.Lesson, program Program) error {
	result, err := program.perform(ctx, l)
	if err != nil {
		return err
	}
	variations, err := result.record(ctx, l)
	if err == nil && len(variations) > 0 {
		err = exportData(dir, "variations-"+l.ID, variations)
	}
	if err != nil {
		return err
	}
	if err := exportData(dir, "lesson-"+l.ID, result); err != nil {
		return err
	}
	for _, name := range l.Related {
		r, err := load(ctx, url.Values{"scenario": {name}})
		if err != nil {
			return err
		}
		var page bytes.Buffer
		if err := trace.WriteHTML(&page, r.page()); err != nil {
			return err
		}
		if err := exportFile(dir, "runs/"+strings.ReplaceAll(name, "/", "-")+".html", page.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// exportData writes a value as a script. Its byte order mark overrides the charset of any web server.
func exportData[T any](dir, name string, value T) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return exportFile(dir, "data/"+name+".js", fmt.Appendf(nil, "\ufeffdocument.currentScript.data = %s;\n", data))
}

func exportFile(dir, name string, content []byte) error {
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o666)
}
