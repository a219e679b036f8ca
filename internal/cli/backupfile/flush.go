package backupfile

import (
	"fmt"
	"io"
	"time"

	"weensydb/internal/cli/migrate"
	"weensydb/internal/core/stablehook"
	"weensydb/store"
)

// WarnOfFlush prints a warning that ends with advice, if the backup of image has a pending delayed flush.
func WarnOfFlush(stderr io.Writer, image store.Image, advice string) {
	if image.FlushDue == store.Never {
		return
	}
	when := "at that time"
	if image.FlushDue <= time.Now().UnixMilli() {
		when = "at once"
	}
	fmt.Fprintf(stderr, "weensydb: warning: the backup has a flush_all that is scheduled for %s, "+
		"so a database restored from it deletes all items %s. %s\n", migrate.TimeText(image.FlushDue), when, advice)
}

// WithoutFlush returns a reader of the backup in source, without its pending delayed flush.
func WithoutFlush(source io.Reader, name string) io.ReadCloser {
	from, to := io.Pipe()
	go func() { to.CloseWithError(stablehook.CopyBackup(to, source, name, cancelFlush)) }()
	return from
}

func cancelFlush(meta []byte) ([]byte, error) {
	image, err := store.ParseImage(meta)
	image.FlushDue = store.Never
	return image.AppendTo(nil), err
}
