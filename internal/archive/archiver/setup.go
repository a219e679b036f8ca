package archiver

import (
	"context"
	"fmt"
	"strconv"

	"weensydb/internal/archive"
	"weensydb/internal/textio"
)

// maxSettings limits archive.Setup.Settings, in bytes.
const maxSettings = 200

// askSetup returns the size and the settings of the database. A base is usable without them.
func (s *session) askSetup(ctx context.Context) archive.Setup {
	stats, err := s.askStats(ctx)
	if err != nil {
		if ctx.Err() == nil {
			s.Log.Warn("cannot record the server's settings", "error", err)
		}
		return archive.Setup{}
	}
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(stats[name], 10, 64)
		return n
	}
	memory := number("maxbytes") / int64(max(s.buffer.cursor().Shards(), 1))
	settings := fmt.Sprintf("--memory %s --max-item-size %s --evict %s",
		sizeFlag(memory), sizeFlag(number("item_size_max")), stats["eviction_policy"])
	if stats["short_touches"] == "yes" {
		settings += " --short-touches"
	}
	return archive.Setup{Memory: number("bytes") + number("hash_bytes"), Settings: textio.Excerpt(settings, maxSettings)}
}

func (s *session) askStats(ctx context.Context) (map[string]string, error) {
	c, err := s.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer c.close()
	return c.Stats("bytes", "hash_bytes", "maxbytes", "item_size_max", "eviction_policy", "short_touches")
}

// sizeFlag returns a size as the value of a flag. Above a mebibyte, it is rounded up to whole ones.
func sizeFlag(bytes int64) string {
	const mebibyte = 1 << 20
	if bytes < mebibyte {
		return strconv.FormatInt(bytes, 10)
	}
	return fmt.Sprintf("%dMiB", (bytes+mebibyte-1)/mebibyte)
}
