package archiver

import (
	"context"
	"fmt"
	"strconv"

	"weensydb/internal/archive"
	"weensydb/internal/base/textio"
)

// maxSettings limits archive.Setup.Settings, in bytes.
const maxSettings = 200

// askSetup returns the size and the settings of the database. A base is usable without them.
func (s *session) askSetup(ctx context.Context) archive.Setup {
	setup, err := askOnce(ctx, s.Archiver, (*connection).Setup)
	if err != nil {
		if ctx.Err() == nil {
			s.Log.Info("cannot record the server's settings", "error", err)
		}
		return archive.Setup{}
	}
	memory := setup.Memory / int64(max(s.buffer.cursor().Shards(), 1))
	settings := fmt.Sprintf("--memory %s --max-item-size %s --evict %s",
		sizeFlag(memory), sizeFlag(setup.MaxItemSize), setup.Eviction)
	return archive.Setup{Memory: setup.Used, Settings: textio.Excerpt(settings, maxSettings)}
}

// sizeFlag returns a size as the value of a flag. Above a mebibyte, it is rounded up to whole ones.
func sizeFlag(bytes int64) string {
	const mebibyte = 1 << 20
	if bytes < mebibyte {
		return strconv.FormatInt(bytes, 10)
	}
	return fmt.Sprintf("%dMiB", (bytes+mebibyte-1)/mebibyte)
}
